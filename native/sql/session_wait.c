/*
 * session_wait.c
 *	  Waits that can last for hours.
 *
 * A statement holds a snapshot while it runs.  A registered snapshot prevents
 * VACUUM from removing dead rows.  On a standby, it also causes recovery conflicts,
 * which cancel the session.  A function that waits therefore releases the snapshot
 * of its statement before it sleeps and takes a new one afterwards.  Nothing in
 * between may raise an error, because the error path needs a snapshot.
 *
 * This is safe only if nothing else uses the snapshot, and correct only if the
 * statement may see newer data after the wait.  All of these must be true:
 *	- The function is called by the executor of a client's SELECT, not by a
 *	  statement in a function, by EXPLAIN or by CREATE TABLE AS.
 *	- The plan reads no table.
 *	- Only the statement itself references the snapshot.
 *	- The isolation level is READ COMMITTED.
 * Otherwise the wait holds the snapshot, like any other statement.
 */
#include "prelude.h"

#include "access/xact.h"
#include "libpq/libpq.h"
#include "nodes/execnodes.h"
#include "tcop/pquery.h"
#include "utils/portal.h"
#include "utils/snapmgr.h"

#include "shmem/shared.h"
#include "sql/session_wait.h"
#include "store/store_reader.h"

/* How often a waiting session checks its client connection and its condition. */
#define CHECK_INTERVAL_MS 1000

/* Returns the statement whose snapshot can be released, or NULL. */
static QueryDesc *
releasable_query(FunctionCallInfo fcinfo)
{
	ReturnSetInfo *result = (ReturnSetInfo *) fcinfo->resultinfo;
	QueryDesc *query = ActivePortal != NULL ? ActivePortal->queryDesc : NULL;
	Snapshot snapshot;

	if (query == NULL || result == NULL || !IsA(result, ReturnSetInfo) ||
		result->econtext->ecxt_estate != query->estate)
		return NULL;
	if (query->operation != CMD_SELECT || query->plannedstmt->relationOids != NIL || IsolationUsesXactSnapshot() ||
		IsInParallelMode())
		return NULL;

	/* The portal and the executor have registered it once each, and it is active. */
	snapshot = query->snapshot;
	if (!ActiveSnapshotSet() || GetActiveSnapshot() != snapshot || query->estate->es_snapshot != snapshot ||
		snapshot->active_count != 1 || snapshot->regd_count != 2)
		return NULL;
	return query;
}

static void
release_snapshot(QueryDesc *query)
{
	Snapshot snapshot = query->snapshot;

	query->snapshot = InvalidSnapshot;
	query->estate->es_snapshot = InvalidSnapshot;
	UnregisterSnapshotFromOwner(snapshot, ActivePortal->resowner);
	UnregisterSnapshotFromOwner(snapshot, ActivePortal->resowner);
	PopActiveSnapshot();
}

static void
take_snapshot(QueryDesc *query)
{
	Snapshot snapshot;

	PushActiveSnapshot(GetTransactionSnapshot());
	snapshot = GetActiveSnapshot();
	query->snapshot = RegisterSnapshotOnOwner(snapshot, ActivePortal->resowner);
	query->estate->es_snapshot = RegisterSnapshotOnOwner(snapshot, ActivePortal->resowner);
}

/*
 * Ends the session if the client has disconnected.  PostgreSQL checks this during a
 * statement only if client_connection_check_interval is set.
 */
static void
check_client(void)
{
	if (MyProcPort == NULL || !WaitEventSetCanReportClosed() || pq_check_connection())
		return;
	ClientConnectionLost = true;
	InterruptPending = true;
}

/*
 * Sleeps until this session's latch is set, at most for CHECK_INTERVAL_MS.  Returns
 * false if the deadline has passed.  "fcinfo" is that of the calling set-returning
 * function.
 */
bool
pgraft_session_wait(FunctionCallInfo fcinfo, int64 deadline_ns)
{
	int64 now = pgraft_boottime();
	QueryDesc *query;

	if (now >= deadline_ns)
		return false;
	query = releasable_query(fcinfo);
	if (query != NULL)
		release_snapshot(query);
	InvalidateCatalogSnapshot();
	pgraft_wait_latch((long) Min((deadline_ns - now - 1) / PGRAFT_NS_PER_MS + 1, CHECK_INTERVAL_MS));
	if (query != NULL)
		take_snapshot(query);
	/* Otherwise this transaction would keep a replaced store open for hours. */
	pgraft_store_close_replaced();
	/* This can reset the latch, so callers must check their condition again. */
	check_client();
	CHECK_FOR_INTERRUPTS();
	return true;
}
