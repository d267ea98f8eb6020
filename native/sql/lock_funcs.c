/*
 * lock_funcs.c
 *	  SQL functions that wait for a lock or an election.
 *
 * As in etcd, both are queues of keys with a common prefix, one key per session,
 * each attached to its own lease.  The session with the oldest key holds the lock.
 * The create revision of that key is the fencing token, so each holder has a higher
 * token than the one before.
 *
 * A waiter finds the key before its own in this node's store and sleeps until that
 * key is deleted.  A store that lags behind the leader is safe to use: once it has
 * the waiter's own key, it has all older keys, and no older key can appear later.
 * Only the leader knows whether the waiter's lease has expired, so the last step
 * before the lock is granted is a keep-alive.
 *
 * The functions run with the privileges of the extension's owner (SECURITY DEFINER)
 * and access only the keys of their queue.
 */
#include "prelude.h"

#include "funcapi.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "shmem/shared.h"
#include "shmem/text.h"
#include "shmem/watch.h"
#include "sql/arguments.h"
#include "sql/kv_lease.h"
#include "sql/rows.h"
#include "sql/session_wait.h"
#include "store/acl.h"
#include "store/kv_read.h"

PG_FUNCTION_INFO_V1(pgraft_queue_prefix);
PG_FUNCTION_INFO_V1(pgraft_lock);
PG_FUNCTION_INFO_V1(pgraft_campaign);

/* Limits in bytes of UTF-8; the name is counted after escaping. */
#define NAME_BYTES_MAX	400
#define OWNER_BYTES_MAX 1024

/* A key is the prefix of the queue, followed by the lease in hexadecimal digits. */
#define LEASE_DIGITS 16

/* A waiting session renews its lease this many times per TTL. */
#define KEEP_ALIVES_PER_TTL 4
#define KEEP_ALIVE_MS_MAX	60000

/* Pause between attempts while the leader or the store is not available. */
#define RETRY_NS (100 * PGRAFT_NS_PER_MS)

/* A session's key in the queue. */
typedef struct QueueEntry
{
	char key[PGRAFT_KEY_MAX];
	int key_len;
	int64 token; /* create revision, or 0 if there is no entry */
} QueueEntry;

/* A session that waits for its turn.  Times are in CLOCK_BOOTTIME. */
typedef struct Waiter
{
	FunctionCallInfo fcinfo;
	PgraftBytes prefix;
	PgraftBytes owner; /* the value of its key */
	int64 ttl_ns;
	int64 deadline_ns;
	int64 lease;
	int64 keep_alive_ns;	/* when the lease must be renewed */
	int64 failing_since_ns; /* 0 if the last attempt succeeded */
	QueueEntry own;
	QueueEntry previous; /* the entry directly before this one */
	bool own_found;		 /* by the current scan */
} Waiter;

/* ---------- arguments ---------- */

/* Returns the prefix of a queue's keys: /pgraft/kind/name/, with % and / escaped.  The name is an argument. */
static PgraftBytes
queue_prefix(FunctionCallInfo fcinfo, const char *kind, int number)
{
	PgraftBytes text = PGRAFT_NO_BYTES;
	StringInfoData prefix;
	int name_len;

	if (!PG_ARGISNULL(number))
		text = pgraft_from_varlena(PG_GETARG_VARLENA_PP(number), PGRAFT_TEXT, "name");
	if (text.len == 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("%s name must not be empty", kind)));
	initStringInfo(&prefix);
	appendStringInfo(&prefix, "/pgraft/%s/", kind);
	name_len = -prefix.len;
	for (int i = 0; i < text.len; i++)
	{
		if (text.data[i] == '%')
			appendStringInfoString(&prefix, "%25");
		else if (text.data[i] == '/')
			appendStringInfoString(&prefix, "%2F");
		else
			appendStringInfoChar(&prefix, text.data[i]);
	}
	name_len += prefix.len;
	if (name_len > NAME_BYTES_MAX)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED), errmsg("%s name is too long", kind),
				 errdetail("The name needs %d bytes; the maximum is %d. The characters %% and / need three bytes each.",
						   name_len, NAME_BYTES_MAX)));
	appendStringInfoChar(&prefix, '/');
	return (PgraftBytes) {prefix.data, prefix.len};
}

Datum
pgraft_queue_prefix(PG_FUNCTION_ARGS)
{
	pgraft_not_null(fcinfo, 0, "kind");
	return pgraft_datum(queue_prefix(fcinfo, text_to_cstring(PG_GETARG_TEXT_PP(0)), 1), PGRAFT_TEXT, "name");
}

/* Returns the time at which to stop waiting; null means never. */
static int64
deadline_argument(FunctionCallInfo fcinfo, int number)
{
	Interval *wait;
	double ns;

	if (PG_ARGISNULL(number))
		return PGRAFT_FOREVER;
	wait = PG_GETARG_INTERVAL_P(number);
	ns = 1000.0 * ((double) wait->time + (double) wait->day * USECS_PER_DAY +
				   (double) wait->month * DAYS_PER_MONTH * USECS_PER_DAY);
	if (ns < 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("wait must not be negative"),
						errhint("Use null to wait without limit.")));
	/* Prevents an overflow of the sum below. */
	if (ns > (double) (PGRAFT_FOREVER / 2))
		return PGRAFT_FOREVER;
	return pgraft_boottime() + (int64) ns;
}

/* ---------- the queue ---------- */

static void
keep_alive(Waiter *waiter)
{
	int64 now = pgraft_boottime();

	(void) pgraft_kv_lease_keep_alive(waiter->lease);
	waiter->keep_alive_ns = now + Min(waiter->ttl_ns / KEEP_ALIVES_PER_TTL, KEEP_ALIVE_MS_MAX * PGRAFT_NS_PER_MS);
}

/* Creates the waiter's key, which is the last one in the queue. */
static void
enter_queue(Waiter *waiter)
{
	QueueEntry *own = &waiter->own;
	PgraftBytes key = {own->key, 0};
	PgraftAccess access;
	StringInfoData request;
	PgraftResponse response;

	own->key_len = snprintf(own->key, sizeof(own->key), "%.*s%0*llx", waiter->prefix.len, waiter->prefix.data,
							LEASE_DIGITS, (long long) waiter->lease);
	key.len = own->key_len;
	pgraft_access_begin(&access, false);
	pgraft_access_require(&access, PGRAFT_RIGHT_WRITE, key, false);
	pgraft_wire_begin(&request, PGRAFT_OP_PUT);
	pgraft_wire_put_put(&request, key, waiter->owner, waiter->lease);
	response = pgraft_access_call_raw(&access, &request, PGRAFT_CALL_WRITE);
	/* After an error, users look for the lease, because they do not know the key. */
	response.op = PGRAFT_OP_LEASE_GRANT;
	pgraft_wire_open(&response);
	own->token = pgraft_wire_get_i64(&response);
	pgraft_wire_close(&response);
}

/* Receives each key of the queue and remembers the one directly before the waiter's. */
static void
visit_entry(void *argument, const PgraftStoreEntry *entry, PgraftBytes key, PgraftBytes value)
{
	Waiter *waiter = argument;
	const char *digits = key.data + waiter->prefix.len;

	if (key.len != waiter->prefix.len + LEASE_DIGITS ||
		strspn(pnstrdup(digits, LEASE_DIGITS), "0123456789abcdef") != LEASE_DIGITS)
		return;
	if (entry->create_revision == waiter->own.token)
		waiter->own_found = true;
	else if (entry->create_revision < waiter->own.token && entry->create_revision > waiter->previous.token)
	{
		waiter->previous.token = entry->create_revision;
		waiter->previous.key_len = key.len;
		memcpy(waiter->previous.key, key.data, key.len);
	}
}

/* Returns whether the entry is in this node's store.  True if that is not known. */
static bool
entry_exists(const QueueEntry *entry)
{
	PgraftStoreGet get = {.key = {entry->key, entry->key_len}};
	int rc = pgraft_store_run(NULL, pgraft_store_get, &get);

	if (rc == PGRAFT_STORE_ABSENT)
		return false;
	if (rc != MDB_SUCCESS && rc != PGRAFT_STORE_UNAVAILABLE)
		pgraft_store_error(rc, 0);
	return rc != MDB_SUCCESS || get.entry.create_revision == entry->token;
}

/* Returns whether it is the waiter's turn.  If not, changes in the store set its latch. */
static bool
is_first(Waiter *waiter)
{
	PgraftRange range = {.prefix = waiter->prefix, .max_rows = PG_INT64_MAX};
	bool caught_up;

	if (pgraft_boottime() >= waiter->keep_alive_ns)
		keep_alive(waiter);
	pgraft_watch_arm();
	if (waiter->previous.token != 0 && entry_exists(&waiter->previous))
		return false;

	waiter->previous.token = 0;
	waiter->own_found = false;
	caught_up = pgraft_read_revision(PGRAFT_READ_LOCAL) >= waiter->own.token;
	pgraft_read_range(PGRAFT_READ_LOCAL, &range, visit_entry, waiter);
	if (!waiter->own_found && caught_up)
		ereport(ERROR, (errcode(ERRCODE_UNDEFINED_OBJECT), errmsg("position in the wait queue was lost"),
						errdetail("Lease %lld expired or was revoked, or the key \"%s\" was deleted.",
								  (long long) waiter->lease,
								  pgraft_printable((PgraftBytes) {waiter->own.key, waiter->own.key_len})),
						errhint("Call the function again.")));
	if (!waiter->own_found || waiter->previous.token != 0)
		return false;
	/* Fails if the lease has expired.  Otherwise the holder gets the full TTL. */
	keep_alive(waiter);
	return true;
}

/*
 * The same, but ignores temporary errors until the lease must have expired: there is
 * no leader, or the store is not open.  This needs no subtransaction, because requests
 * and reads of the store hold no PostgreSQL resources.  In a subtransaction, a
 * recovery conflict would end the session.
 */
static bool
try_is_first(Waiter *waiter)
{
	MemoryContext caller = CurrentMemoryContext;
	volatile bool first = false;

	PG_TRY();
	{
		first = is_first(waiter);
		waiter->failing_since_ns = 0;
	}
	PG_CATCH();
	{
		int code = geterrcode();
		int64 now = pgraft_boottime();

		if (waiter->failing_since_ns == 0)
			waiter->failing_since_ns = now;
		if ((code != PGRAFT_ERRCODE_NOT_ACCEPTED && code != PGRAFT_ERRCODE_UNKNOWN &&
			 code != ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE) ||
			now - waiter->failing_since_ns > waiter->ttl_ns)
			PG_RE_THROW();
		MemoryContextSwitchTo(caller);
		FlushErrorState();
	}
	PG_END_TRY();
	return first;
}

/* Waits for the session's turn.  Returns false after the deadline. */
static bool
wait_for_turn(Waiter *waiter)
{
	MemoryContext caller = CurrentMemoryContext;
	MemoryContext per_attempt = AllocSetContextCreate(caller, "pgraft queue", ALLOCSET_DEFAULT_SIZES);
	bool first;

	for (;;)
	{
		int64 until = waiter->keep_alive_ns;

		MemoryContextSwitchTo(per_attempt);
		first = try_is_first(waiter);
		MemoryContextSwitchTo(caller);
		MemoryContextReset(per_attempt);
		if (first || pgraft_boottime() >= waiter->deadline_ns)
			break;
		if (waiter->failing_since_ns != 0)
			until = pgraft_boottime() + RETRY_NS;
		(void) pgraft_session_wait(waiter->fcinfo, Min(until, waiter->deadline_ns));
	}
	MemoryContextDelete(per_attempt);
	return first;
}

/* ---------- the functions ---------- */

/*
 * Returns one row when it is the session's turn, or none after the deadline.  "owner"
 * is the value of the session's key, and "owner_kind" its description for errors.
 * "ttl" and "session_bound" are argument numbers; "wait" follows "ttl".
 */
static Datum
acquire(FunctionCallInfo fcinfo, const char *function, PgraftBytes prefix, PgraftBytes owner, const char *owner_kind,
		int ttl, int session_bound)
{
	Waiter waiter = {.fcinfo = fcinfo, .prefix = prefix, .owner = owner};
	PgraftRow row = {.columns = 0};
	int64 ttl_ms = pgraft_ttl_argument(fcinfo, ttl);
	volatile bool first = false;

	waiter.ttl_ns = ttl_ms * PGRAFT_NS_PER_MS;
	waiter.deadline_ns = deadline_argument(fcinfo, ttl + 1);
	pgraft_not_null(fcinfo, session_bound, "session_bound");
	if (owner.len > OWNER_BYTES_MAX)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED), errmsg("%s name is too long", owner_kind),
				 errdetail("The name is %d bytes long in UTF-8; the maximum is %d.", owner.len, OWNER_BYTES_MAX)));
	pgraft_prevent_write(function);
	InitMaterializedSRF(fcinfo, 0);

	waiter.lease = pgraft_kv_lease_grant(ttl_ms);
	pgraft_kv_lease_bind(waiter.lease);
	PG_TRY();
	{
		enter_queue(&waiter);
		first = wait_for_turn(&waiter);
		if (!first && waiter.failing_since_ns == 0)
			(void) pgraft_kv_lease_revoke(waiter.lease);
	}
	PG_CATCH();
	{
		pgraft_kv_lease_abandon(waiter.lease);
		PG_RE_THROW();
	}
	PG_END_TRY();

	if (!first)
	{
		if (waiter.failing_since_ns != 0)
			pgraft_kv_lease_abandon(waiter.lease);
		return (Datum) 0;
	}
	if (!PG_GETARG_BOOL(session_bound))
		pgraft_kv_lease_unbind(waiter.lease);
	pgraft_row_add(&row, Int64GetDatum(waiter.own.token), true);
	pgraft_row_add(&row, Int64GetDatum(waiter.lease), true);
	pgraft_row_emit(fcinfo, &row);
	return (Datum) 0;
}

/* pgraft_lock(name, ttl, wait, owner, session_bound) */
Datum
pgraft_lock(PG_FUNCTION_ARGS)
{
	PgraftBytes prefix = queue_prefix(fcinfo, "lock", 0);
	PgraftBytes owner;

	if (!PG_ARGISNULL(3))
		owner = pgraft_from_varlena(PG_GETARG_VARLENA_PP(3), PGRAFT_TEXT, "owner");
	else
	{
		char *session = psprintf("%s %d", GetUserNameFromId(GetSessionUserId(), false), MyProcPid);

		owner = pgraft_utf8(session, (int) strlen(session), "owner");
	}
	return acquire(fcinfo, "pgraft_lock()", prefix, owner, "lock owner", 1, 4);
}

/* pgraft_campaign(election, candidate, ttl, wait, session_bound) */
Datum
pgraft_campaign(PG_FUNCTION_ARGS)
{
	PgraftBytes prefix = queue_prefix(fcinfo, "election", 0);
	PgraftBytes candidate = PGRAFT_NO_BYTES;

	if (!PG_ARGISNULL(1))
		candidate = pgraft_from_varlena(PG_GETARG_VARLENA_PP(1), PGRAFT_TEXT, "candidate");
	return acquire(fcinfo, "pgraft_campaign()", prefix, candidate, "candidate", 2, 4);
}
