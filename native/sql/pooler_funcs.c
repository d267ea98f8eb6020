/*
 * pooler_funcs.c
 *	  SQL functions for the agents of connection poolers; see failover/fence/poolers.c.
 *
 * They only use shared memory, so they also work on a server that is fenced.
 */
#include "prelude.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "funcapi.h"
#include "libpq/libpq-be.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/pg_lsn.h"

#include "failover/fence/poolers.h"
#include "failover/fence/postmaster_status.h"
#include "guc.h"
#include "shmem/events.h"
#include "shmem/shared.h"
#include "shmem/status.h"
#include "shmem/text.h"
#include "shmem/watch.h"
#include "sql/rows.h"
#include "sql/session_wait.h"

PG_FUNCTION_INFO_V1(pgraft_pooler_poll);
PG_FUNCTION_INFO_V1(pgraft_pooler_reconnect);
PG_FUNCTION_INFO_V1(pgraft_poolers);

/* Longer than the idle_session_timeout of an agent, after which a lost machine no longer counts. */
#define RECONNECT_LIMIT_S  15
#define RECONNECT_CHECK_MS 10

/* The request to pause that this session has last returned, 0: none. */
static int64 known_closing_ns = 0;

/* The number of requests to reconnect that this session has returned. */
static int64 known_reconnects = 0;

static int64
reconnects(void)
{
	return (int64) pg_atomic_read_u64(&pgraft_pooler_page()->reconnects);
}

static void
require_client_with_failover(void)
{
	if (!pgraft_failover_enabled || MyProcPort == NULL)
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("a pooler needs a client session on a server with failover"),
						errhint("Set pgraft.failover to on.")));
}

static PgraftPooler *
own_entry(void)
{
	return &pgraft_pooler_page()->entries[PGRAFT_MY_PROCNO];
}

/* before_shmem_exit callback */
static void
leave(int code, Datum argument)
{
	own_entry()->pid = 0;
}

/* Copies an argument to a field of PgraftPooler.  Null is an empty text. */
static void
copy_argument(char *field, FunctionCallInfo fcinfo, int number, const char *name)
{
	PgraftBytes value =
		PG_ARGISNULL(number) ? PGRAFT_NO_BYTES : pgraft_value_argument(fcinfo, number, PGRAFT_TEXT, name);

	if (value.len >= PGRAFT_POOLER_TEXT_SIZE)
		ereport(ERROR, (errcode(ERRCODE_NAME_TOO_LONG), errmsg("%s of the pooler is too long", name),
						errdetail("The limit is %d bytes.", PGRAFT_POOLER_TEXT_SIZE - 1)));
	if (value.len > 0)
		memcpy(field, value.data, value.len);
}

static void
record_report(FunctionCallInfo fcinfo)
{
	PgraftPooler report = {.pid = MyProcPid};

	pgraft_not_null(fcinfo, 0, "name");
	copy_argument(report.name, fcinfo, 0, "name");
	copy_argument(report.version, fcinfo, 3, "version");
	require_client_with_failover();
	strlcpy(report.address, MyProcPort->remote_host, sizeof(report.address));
	report.reported_ms = pgraft_unix_ms();
	report.drained_for = !PG_ARGISNULL(2) && PG_GETARG_BOOL(2) ? known_closing_ns : 0;
	report.reconnected_for = known_reconnects;
	report.paused = PG_ARGISNULL(4) ? -1 : PG_GETARG_BOOL(4);
	report.waiting_clients = PG_ARGISNULL(5) ? -1 : Max(PG_GETARG_INT32(5), -1);
	if (own_entry()->pid == 0)
		before_shmem_exit(leave, (Datum) 0);
	*own_entry() = report;
}

/* Waits at most for a second until the state is not the known one, and returns the state. */
static PgraftPoolerState
await_change(FunctionCallInfo fcinfo, const char *known)
{
	int64 deadline_ns = pgraft_boottime() + PGRAFT_NS_PER_S;

	for (;;)
	{
		PgraftPoolerState state;
		int64 closing_ns;

		pgraft_events_arm();
		state = pgraft_poolers_state();
		closing_ns = state == PGRAFT_POOLER_CLOSING ? PGRAFT_READ(pgraft_pooler_page()->closing_ns) : 0;
		if (strcmp(known, pgraft_pooler_state_name(state)) != 0 || closing_ns != known_closing_ns ||
			reconnects() != known_reconnects || !pgraft_session_wait(fcinfo, deadline_ns))
		{
			known_closing_ns = closing_ns;
			return state;
		}
	}
}

/* While the engine changes the membership, the session returns its last copy. */
static void
add_membership(PgraftRow *row)
{
	static PgraftMembership last;
	const PgraftMembership *shared = &pgraft_failover()->membership;
	int64 sequence = PGRAFT_READ(shared->sequence);
	bool known;

	if (sequence != last.sequence && (sequence & 1) == 0)
	{
		PgraftMembership copy;

		pg_read_barrier();
		copy = *shared;
		pg_read_barrier();
		if (sequence == PGRAFT_READ(shared->sequence))
			last = copy;
	}
	known = last.sequence != 0;
	pgraft_row_add_text(row, GetConfigOption("pgraft.cluster_id", false, false), known);
	pgraft_row_add_bigint(row, last.generation, known);
	pgraft_row_add_int(row, (int32) last.node_id, known);
	pgraft_row_add_text(row, GetConfigOption("pgraft.site", false, false), known);
	pgraft_row_add_text(row, pgraft_lossy_text(last.members, sizeof(last.members)), known);
}

Datum
pgraft_pooler_poll(PG_FUNCTION_ARGS)
{
	PgraftRow row = {.columns = 0};
	PgraftPoolerState state;
	TimeLineID timeline;
	XLogRecPtr position;
	int64 requests;

	pgraft_require_preload();
	record_report(fcinfo);
	InitMaterializedSRF(fcinfo, 0);
	state = await_change(fcinfo, PG_ARGISNULL(1) ? "" : text_to_cstring(PG_GETARG_TEXT_PP(1)));
	/* A smart shutdown would never end while this session is open. */
	if (!pgraft_server_accepts_connections())
		ereport(FATAL, (errcode(ERRCODE_ADMIN_SHUTDOWN),
						errmsg("terminating connection because the server is being stopped")));
	/* First, so that the position includes the migration before the request. */
	requests = reconnects();
	pg_read_barrier();
	position = RecoveryInProgress() ? GetXLogReplayRecPtr(&timeline) : GetFlushRecPtr(&timeline);
	pgraft_row_add_text(&row, pgraft_pooler_state_name(state), true);
	pgraft_row_add_bigint(&row, timeline, true);
	pgraft_row_add(&row, LSNGetDatum(position), true);
	add_membership(&row);
	pgraft_row_add(&row, BoolGetDatum(requests != known_reconnects), true);
	pgraft_row_emit(fcinfo, &row);
	known_reconnects = requests;
	return (Datum) 0;
}

/* Waits until an agent has acted on a request to reconnect.  Returns false if there is no agent, or it has left. */
static bool
await_reconnect(const PgraftPooler *pooler, int64 request, int64 deadline_ns)
{
	while (PGRAFT_READ(pooler->pid) != 0 && pooler != own_entry())
	{
		if (PGRAFT_READ(pooler->reconnected_for) >= request)
			return true;
		if (pgraft_boottime() > deadline_ns)
			ereport(ERROR, (errcode(ERRCODE_CONNECTION_FAILURE),
							errmsg("the pooler \"%s\" has not responded within %d seconds",
								   pgraft_lossy_text(pooler->name, sizeof(pooler->name)), RECONNECT_LIMIT_S),
							errhint("Check its log, and call the function again.")));
		pgraft_wait_latch(RECONNECT_CHECK_MS);
		CHECK_FOR_INTERRUPTS();
	}
	return false;
}

Datum
pgraft_pooler_reconnect(PG_FUNCTION_ARGS)
{
	PgraftPoolerPage *page;
	int64 deadline_ns = pgraft_boottime() + RECONNECT_LIMIT_S * PGRAFT_NS_PER_S;
	int64 request;
	int32 count = 0;

	pgraft_require_preload();
	require_client_with_failover();
	if (RecoveryInProgress())
		ereport(ERROR, (errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION), errmsg("this server is a standby"),
						errhint("Call the function on the primary, for example through port 6434 of a pooler.")));
	/* The poolers could use the old definitions again before the commit. */
	if (GetTopTransactionIdIfAny() != InvalidTransactionId)
		ereport(ERROR, (errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
						errmsg("poolers cannot reconnect in a transaction that has changed something"),
						errhint("Call the function after COMMIT.")));
	page = pgraft_pooler_page();
	request = (int64) pg_atomic_add_fetch_u64(&page->reconnects, 1);
	pgraft_watchers_wake(pgraft_event_watchers());
	for (int i = 0; i < page->count; i++)
		count += await_reconnect(&page->entries[i], request, deadline_ns);
	PG_RETURN_INT32(count);
}

Datum
pgraft_poolers(PG_FUNCTION_ARGS)
{
	PgraftRow row = {.columns = 0};

	pgraft_require_preload();
	InitMaterializedSRF(fcinfo, 0);
	for (int i = 0; i < pgraft_pooler_page()->count; i++)
	{
		PgraftPooler pooler = pgraft_pooler_page()->entries[i];

		if (pooler.pid == 0)
			continue;
		pgraft_row_add_text(&row, pgraft_lossy_text(pooler.name, sizeof(pooler.name)), true);
		pgraft_row_add_text(&row, pgraft_lossy_text(pooler.address, sizeof(pooler.address)), true);
		pgraft_row_add_text(&row, pgraft_lossy_text(pooler.version, sizeof(pooler.version)), pooler.version[0] != '\0');
		pgraft_row_add(&row, BoolGetDatum(pooler.paused == 1), pooler.paused >= 0);
		pgraft_row_add_int(&row, (int32) pooler.waiting_clients, pooler.waiting_clients >= 0);
		pgraft_row_add_time(&row, pooler.reported_ms, true);
		pgraft_row_add_int(&row, (int32) pooler.pid, true);
		pgraft_row_emit(fcinfo, &row);
	}
	return (Datum) 0;
}
