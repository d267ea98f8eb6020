/*
 * kv_lease.c
 *	  TTL leases: requests, and the leases that are revoked when the session ends.
 *
 * The leases of locks and elections are bound to the session by default.  When the
 * session ends, a before_shmem_exit callback passes their revocations to the worker.
 * It does not wait for the result, because a session must be able to end without a
 * working cluster.  If a revocation is lost, or the process crashes, the lease
 * expires after its time to live.
 *
 * DISCARD ALL also revokes them, because connection poolers use it to reset a
 * session before another client gets it.
 */
#include "prelude.h"

#include "libpq/pqformat.h"
#include "nodes/parsenodes.h"
#include "tcop/utility.h"
#include "utils/memutils.h"

#include "sql/kv_lease.h"
#include "sql/single_value.h"

#define INITIAL_CAPACITY 8

/* The leases that are bound to this session, allocated in TopMemoryContext. */
static int64 *bound = NULL;
static int bound_count = 0;
static int bound_capacity = 0;

static ProcessUtility_hook_type previous_process_utility = NULL;

/* Builds a request with a single number. */
static void
build_request(StringInfo request, PgraftOp op, int64 number)
{
	pgraft_wire_begin(request, op);
	pq_sendint64(request, (uint64) number);
}

/* Returns the id of the new lease. */
int64
pgraft_kv_lease_grant(int64 ttl_ms)
{
	StringInfoData request;

	build_request(&request, PGRAFT_OP_LEASE_GRANT, ttl_ms);
	return pgraft_call_int64(&request, PGRAFT_CALL_WRITE);
}

/* Renews the lease and returns its time to live in milliseconds. */
int64
pgraft_kv_lease_keep_alive(int64 lease)
{
	StringInfoData request;

	build_request(&request, PGRAFT_OP_LEASE_KEEP_ALIVE, lease);
	return pgraft_call_int64(&request, 0);
}

/* Revokes the lease and returns the number of deleted keys. */
int64
pgraft_kv_lease_revoke(int64 lease)
{
	StringInfoData request;
	PgraftResponse response;
	int64 deleted;

	build_request(&request, PGRAFT_OP_LEASE_REVOKE, lease);
	response = pgraft_call_raw(&request, PGRAFT_CALL_WRITE);
	if (!pgraft_wire_is_error(response.data, response.len) || pgraft_wire_failed(&response, ERRCODE_UNDEFINED_OBJECT))
		pgraft_kv_lease_unbind(lease);
	pgraft_wire_open(&response);
	(void) pgraft_wire_get_i64(&response); /* revision */
	deleted = pgraft_wire_get_i64(&response);
	pgraft_wire_close(&response);
	return deleted;
}

/* ---------- leases that are bound to the session ---------- */

/* Passes a revocation to the worker.  Returns false, with a warning, if that fails. */
static bool
send_revocation(int64 lease)
{
	StringInfoData request;
	bool sent;

	build_request(&request, PGRAFT_OP_LEASE_REVOKE, lease);
	sent = pgraft_send(&request);
	pfree(request.data);
	if (!sent)
		ereport(WARNING,
				(errcode(PGRAFT_ERRCODE_NOT_ACCEPTED), errmsg("could not revoke lease %lld", (long long) lease),
				 errdetail("The pgraft worker does not accept requests. The lease expires after its time to live.")));
	return sent;
}

/* Also a before_shmem_exit callback. */
static void
revoke_bound(int code, Datum argument)
{
	/* If one cannot be sent, the others fail too, and each attempt takes time. */
	while (bound_count > 0 && send_revocation(bound[--bound_count]))
		;
	bound_count = 0;
}

static void
process_utility(PlannedStmt *statement, const char *query, bool read_only_tree, ProcessUtilityContext context,
				ParamListInfo parameters, QueryEnvironment *environment, DestReceiver *receiver,
				QueryCompletion *completion)
{
	/* Check first, because the statement can be freed while it runs. */
	bool discard_all =
		IsA(statement->utilityStmt, DiscardStmt) && ((DiscardStmt *) statement->utilityStmt)->target == DISCARD_ALL;

	(previous_process_utility != NULL ? previous_process_utility : standard_ProcessUtility)(
		statement, query, read_only_tree, context, parameters, environment, receiver, completion);
	if (discard_all)
		revoke_bound(0, (Datum) 0);
}

/* Called from _PG_init(). */
void
pgraft_kv_lease_install_hook(void)
{
	previous_process_utility = ProcessUtility_hook;
	ProcessUtility_hook = process_utility;
}

/* Makes the lease end with this session. */
void
pgraft_kv_lease_bind(int64 lease)
{
	if (bound == NULL)
	{
		bound = MemoryContextAlloc(TopMemoryContext, INITIAL_CAPACITY * sizeof(int64));
		bound_capacity = INITIAL_CAPACITY;
		before_shmem_exit(revoke_bound, (Datum) 0);
	}
	else if (bound_count == bound_capacity)
	{
		bound = repalloc(bound, 2 * bound_capacity * sizeof(int64));
		bound_capacity *= 2;
	}
	bound[bound_count++] = lease;
}

/* Called if the lease was revoked, or may outlive this session. */
void
pgraft_kv_lease_unbind(int64 lease)
{
	for (int i = bound_count - 1; i >= 0; i--)
	{
		if (bound[i] == lease)
		{
			bound[i] = bound[--bound_count];
			return;
		}
	}
}

/* Revokes a lease without waiting.  Raises no error, so error handlers can call it. */
void
pgraft_kv_lease_abandon(int64 lease)
{
	pgraft_kv_lease_unbind(lease);
	(void) send_revocation(lease);
}
