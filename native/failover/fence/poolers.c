/*
 * poolers.c
 *	  Lets connection poolers finish their transactions before this server closes.
 *
 * The agent of a pooler has a session on each server, in which it calls
 * pgraft_pooler_poll() again and again (sql/pooler_funcs.c).  Before a switchover or a
 * shutdown, the state of the server changes to "closing".  Each pooler then holds back
 * new transactions, and reports when its open ones have ended.
 *
 * A pause lasts at most for pgraft.pooler_timeout.  A switchover can try again
 * (HandOverDecision.java), and a failover does not wait at all.  Fencing does not depend on poolers,
 * so a wrong report can only cause errors for the clients of that pooler.
 *
 * Threads: the worker's main thread, sessions, and signal handlers of the postmaster.
 * Locks: none.
 */
#include "prelude.h"

#include "access/xlog.h"
#include "utils/timestamp.h"

#include "failover/fence/fence.h"
#include "failover/fence/poolers.h"
#include "guc.h"
#include "shmem/events.h"
#include "shmem/shared.h"
#include "shmem/status.h"
#include "shmem/watch.h"

/* A pause closes the connections of a pooler, so a lease that is renewed a moment late causes none. */
#define LATE_LEASE_NS (500 * PGRAFT_NS_PER_MS)

/* While its pooler has open transactions, an agent reports every few milliseconds. */
#define SILENT_MS 1000

PgraftPoolerState
pgraft_poolers_state(void)
{
	int64 late = PGRAFT_READ(pgraft_failover()->lease_expiry_ns) + LATE_LEASE_NS;
	int64 deadline = pgraft_fence_lease_deadline();

	if (PGRAFT_READ(pgraft_pooler_page()->closing_ns) != 0)
		return PGRAFT_POOLER_CLOSING;
	if (RecoveryInProgress())
		return pgraft_fence_is_open() ? PGRAFT_POOLER_STANDBY : PGRAFT_POOLER_UNAVAILABLE;
	if (PGRAFT_READ(pgraft_failover()->maintenance.analyzing) != 0)
		return PGRAFT_POOLER_UNAVAILABLE;
	if (pgraft_fence_is_open() ||
		(PGRAFT_READ(pgraft_failover()->admitted_epoch) == (int64) GetWALInsertionTimeLine() &&
		 pgraft_boottime() < Min(deadline, late)))
		return PGRAFT_POOLER_PRIMARY;
	return PGRAFT_POOLER_UNAVAILABLE;
}

/* Returns a pooler that is not ready for this request to pause, or NULL. */
static const PgraftPooler *
find_busy(int64 closing_ns)
{
	const PgraftPoolerPage *page = pgraft_pooler_page();

	for (int i = 0; i < page->count; i++)
		if (PGRAFT_READ(page->entries[i].pid) != 0 && PGRAFT_READ(page->entries[i].drained_for) != closing_ns)
			return &page->entries[i];
	return NULL;
}

/* How long poolers can delay a shutdown now.  Safe in a signal handler. */
int
pgraft_poolers_limit_seconds(void)
{
	return find_busy(-1) != NULL ? (pgraft_pooler_timeout_ms + 999) / 1000 : 0;
}

/* Wakes the sessions of poolers if the state has changed.  They wait like those that wait for events. */
void
pgraft_poolers_round(void)
{
	static int announced = -1;
	PgraftPoolerState state = pgraft_poolers_state();

	if ((int) state == announced)
		return;
	announced = (int) state;
	pg_memory_barrier();
	pgraft_watchers_wake(pgraft_event_watchers());
}

/* Whether a pooler has paused, and keeps reporting that it has open transactions. */
static bool
is_blocked(const PgraftPoolerPage *page)
{
	int64 now_ms = pgraft_unix_ms();

	for (int i = 0; i < page->count; i++)
	{
		PgraftPooler pooler = page->entries[i];

		if (pooler.pid != 0 && pooler.drained_for != page->closing_ns && pooler.paused == 1 &&
			now_ms - pooler.reported_ms < SILENT_MS)
			return true;
	}
	return false;
}

/* Asks the poolers to pause, unless that has been done, and returns how far they are. */
PgraftPause
pgraft_poolers_pause(void)
{
	PgraftPoolerPage *page = pgraft_pooler_page();

	if (page->closing_ns == 0)
	{
		page->closing_ns = pgraft_boottime();
		pgraft_event_report(PGRAFT_EVENT_SERVER_CLOSING, pgraft_failover()->stopping != 0 ?
															 "the server is being stopped" :
														 pgraft_failover()->maintenance.restart_wanted != 0 ?
															 "the server is going to restart" :
															 "another server is going to take over");
	}
	if (find_busy(page->closing_ns) == NULL)
		return PGRAFT_PAUSE_READY;
	if (pgraft_boottime() < page->closing_ns + pgraft_pooler_timeout_ms * PGRAFT_NS_PER_MS)
		return PGRAFT_PAUSE_PENDING;
	return is_blocked(page) ? PGRAFT_PAUSE_BLOCKED : PGRAFT_PAUSE_IGNORED;
}

/* As pgraft_poolers_pause(), for a server that closes in any case.  Returns true when it may close. */
bool
pgraft_poolers_drain(void)
{
	const PgraftPooler *busy;

	if (pgraft_poolers_pause() == PGRAFT_PAUSE_PENDING)
		return false;
	busy = find_busy(pgraft_pooler_page()->closing_ns);
	if (busy != NULL)
		ereport(LOG,
				(errmsg("closing although the pooler at %.*s is not ready", PGRAFT_POOLER_TEXT_SIZE, busy->address),
				 errdetail("It has transactions that stay open for longer than pgraft.pooler_timeout, or its agent "
						   "does not respond.")));
	return true;
}

/* The server does not close after all. */
void
pgraft_poolers_resume(void)
{
	if (pgraft_pooler_page()->closing_ns == 0)
		return;
	pgraft_pooler_page()->closing_ns = 0;
	pgraft_event_report(PGRAFT_EVENT_SERVER_REOPENED, RecoveryInProgress() ?
														  "the restart was postponed or canceled" :
														  "the switchover was postponed or canceled");
}
