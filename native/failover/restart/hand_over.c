/*
 * hand_over.c
 *	  The steps in which the primary prepares for a switchover or a shutdown.
 *
 * A shutdown writes a checkpoint while nobody can write.  So the server writes
 * most of it before, while sessions continue.  With many dirty buffers, it writes no
 * checkpoint at all (quick_shutdown.c).  Next, poolers finish their transactions
 * (poolers.c).  Then the server admits no new transactions, waits until the clients of
 * the commits in progress have their answers, and restarts as a standby.  If somebody
 * has requested a shutdown, it stops instead.
 *
 * The engine decides how far the server may go, and how long each step may take
 * (HandOverDecision.java).  A step that is done leads to the next one at once, so clients do
 * not wait for the engine.  If the engine fails, a last deadline admits them again.  A
 * shutdown then continues after the limit in restart.c.
 *
 * Threads: the worker's main thread.  Locks: those for writing WAL.
 */
#include "prelude.h"

#include "access/xlog.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "postmaster/interrupt.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "failover/background/checkpoint.h"
#include "failover/fence/poolers.h"
#include "failover/fence/sessions.h"
#include "failover/fence/stalled.h"
#include "failover/restart/hand_over.h"
#include "failover/restart/quick_shutdown.h"
#include "failover/restart/restart.h"
#include "failover/restart/start_check.h"
#include "guc.h"
#include "shmem/shared.h"

/* Longer than each limit of the engine for a step that holds back clients. */
#define LAST_DEADLINE_NS (15 * PGRAFT_NS_PER_S)

/* For so long, the postmaster can still act on the request.  Sessions that began meanwhile would get no answer. */
#define RESTART_DEADLINE_NS (5 * PGRAFT_NS_PER_S)

#define INTERRUPT_AGAIN_NS (200 * PGRAFT_NS_PER_MS)

/* The engine gets a copy in each round. */
static PgraftHandOverProgress progress;

static XLogRecPtr checkpoint_start;
static int64 flushed_before;
static TimestampTz commits_ended;

/* Whether any process waits for this event. */
static bool
is_awaited(uint32 event)
{
	for (uint32 i = 0; i < ProcGlobal->allProcCount; i++)
		if (PGRAFT_WAIT_EVENT(&ProcGlobal->allProcs[i]) == event)
			return true;
	return false;
}

/*
 * Whether a checkpoint that was requested at a position is complete.  After the
 * checkpointer has changed the control file, it removes old WAL files.  This can take
 * longer than the rest, and a shutdown would wait for it.
 */
static bool
is_complete(XLogRecPtr requested)
{
	bool valid;
	ControlFileData *control = get_controlfile(DataDir, &valid);
	bool recorded = valid && control->checkPointCopy.redo >= requested;

	pfree(control);
	return recorded && is_awaited(WAIT_EVENT_CHECKPOINTER_MAIN);
}

/* Returns the end of the WAL on the most advanced standby. */
static int64
flushed_by_standbys(const PgraftFailover *failover)
{
	int64 end = 0;

	for (int i = 0; i < failover->standbys_count; i++)
		end = Max(end, failover->standbys[i].flushed);
	return end;
}

/* A switchover needs a standby that responds.  A shutdown does not, nor does a restart without a successor. */
static bool
awaits_standby(const PgraftFailover *failover)
{
	return failover->stopping == 0 && failover->maintenance.restart_wanted == 0 &&
		   flushed_by_standbys(failover) <= flushed_before;
}

/* Ends the commits that other sessions or clients hold up; see pgraft_commit_yield(). */
static void
interrupt_commits(int64 now)
{
	static int64 due = 0;

	if (now < due)
		return;
	due = now + INTERRUPT_AGAIN_NS;
	pgraft_stalled_signal_all(PGRAFT_STALLED_COMMIT);
	if (progress.interrupted_ns == 0)
		progress.interrupted_ns = now;
}

static PgraftStepState
check_commits(PgraftFailover *failover, int64 now)
{
	static int64 seen = 0;
	int64 flushed = (int64) GetFlushRecPtr(NULL) + flushed_by_standbys(failover);

	if (flushed != seen)
		progress.flushed_ns = now;
	seen = flushed;
	if (pg_atomic_read_u32(&failover->committing) == 0 && !awaits_standby(failover))
		return PGRAFT_STEP_DONE;
	if (PGRAFT_READ(failover->hand_over.interrupted) == progress.since_ns)
		interrupt_commits(now);
	return awaits_standby(failover) || is_awaited(WAIT_EVENT_SYNC_REP) ? PGRAFT_STEP_UNCONFIRMED : PGRAFT_STEP_WAITS;
}

static PgraftStepState
check_poolers(void)
{
	PgraftPause pause = pgraft_poolers_pause();

	if (pause == PGRAFT_PAUSE_BLOCKED)
		return PGRAFT_STEP_BLOCKED;
	return pause == PGRAFT_PAUSE_PENDING ? PGRAFT_STEP_WAITS : PGRAFT_STEP_DONE;
}

/* Returns how far the present step is. */
static PgraftStepState
check(PgraftFailover *failover, int64 now)
{
	bool done = false;

	if (progress.state == PGRAFT_STEP_DONE || PGRAFT_READ(failover->hand_over.abandoned) == progress.since_ns)
		return PGRAFT_STEP_DONE;
	switch ((PgraftHandOverStep) progress.step)
	{
		case PGRAFT_HAND_OVER_NONE:
			return progress.state == PGRAFT_STEP_OVERDUE && failover->stopping == 0 ? PGRAFT_STEP_OVERDUE :
																					  PGRAFT_STEP_DONE;
		case PGRAFT_HAND_OVER_CHECKPOINT:
			done = failover->quick_shutdown != 0 || is_complete(checkpoint_start);
			break;
		case PGRAFT_HAND_OVER_TRIAL:
			done = !pgraft_start_check_is_pending();
			break;
		case PGRAFT_HAND_OVER_POOLERS:
			return check_poolers();
		case PGRAFT_HAND_OVER_COMMITS:
			return check_commits(failover, now);
		case PGRAFT_HAND_OVER_ANSWERS:
			Assert(failover->closing != 0);
			done = !pgraft_sessions_are_answering(commits_ended);
			break;
		case PGRAFT_HAND_OVER_RESTART:
			break;
	}
	return done ? PGRAFT_STEP_DONE : PGRAFT_STEP_WAITS;
}

static void
close_server(PgraftFailover *failover)
{
	/* This only names a pooler that is not ready. */
	(void) pgraft_poolers_drain();
	failover->closing = 1;
	/* A session counts its commit first, and then reads "closing". */
	pg_memory_barrier();
	flushed_before = flushed_by_standbys(failover);
	/* The shutdown waits for the standbys.  Without commits, only a new record shows that they respond. */
	if (failover->stopping == 0)
		pgraft_flush_new_record();
}

/* The engine names a step by the time of its start, so these times differ. */
static void
begin(PgraftFailover *failover, PgraftHandOverStep step)
{
	switch (step)
	{
		case PGRAFT_HAND_OVER_NONE:
			failover->quick_shutdown = 0;
			break;
		case PGRAFT_HAND_OVER_CHECKPOINT:
			ereport(LOG, (failover->maintenance.restart_wanted != 0 ?
							  errmsg("restarting this server, as the cluster has requested") :
							  errmsg("another server is going to take over as the primary")));
			checkpoint_start = GetXLogInsertRecPtr();
			failover->quick_shutdown = pgraft_quick_shutdown_is_needed();
			if (failover->quick_shutdown == 0)
				pgraft_checkpoint_request();
			break;
		case PGRAFT_HAND_OVER_TRIAL:
			/* It has begun together with the checkpoint; see round.c. */
			break;
		case PGRAFT_HAND_OVER_POOLERS:
			/* Sessions can have dirtied many buffers meanwhile. */
			if (pgraft_quick_shutdown_is_needed())
				failover->quick_shutdown = 1;
			break;
		case PGRAFT_HAND_OVER_COMMITS:
			close_server(failover);
			break;
		case PGRAFT_HAND_OVER_ANSWERS:
			/* A session ends its transaction first, and then counts it as ended. */
			pg_memory_barrier();
			commits_ended = GetCurrentTimestamp();
			break;
		case PGRAFT_HAND_OVER_RESTART:
			if (failover->stopping != 0)
				pgraft_restart_stop(SIGINT);
			else
				pgraft_restart_request();
			break;
	}
	progress = (PgraftHandOverProgress) {.step = step, .since_ns = Max(pgraft_boottime(), progress.since_ns + 1)};
}

/* Admits new transactions again, also those of poolers.  restart.c then ignores a request that comes too late. */
static void
go_back(PgraftFailover *failover, PgraftHandOverStep last)
{
	failover->closing = 0;
	pgraft_poolers_resume();
	begin(failover, last >= PGRAFT_HAND_OVER_TRIAL ? PGRAFT_HAND_OVER_TRIAL : PGRAFT_HAND_OVER_NONE);
}

/* Whether the present step has held back clients for too long. */
static bool
is_overdue(int64 now)
{
	int64 age = now - progress.since_ns;

	if (progress.step == PGRAFT_HAND_OVER_RESTART)
		return age > RESTART_DEADLINE_NS && !ShutdownRequestPending;
	if (progress.step == PGRAFT_HAND_OVER_POOLERS)
		age -= pgraft_pooler_timeout_ms * PGRAFT_NS_PER_MS;
	return progress.step >= PGRAFT_HAND_OVER_POOLERS && age > LAST_DEADLINE_NS;
}

/* HandOverPage.java is the reader. */
static void
report(PgraftHandOver *page, int64 now)
{
	progress.seen_ns = now;
	page->sequence |= 1;
	pg_write_barrier();
	page->progress = progress;
	pg_write_barrier();
	page->sequence++;
}

/* Called in each round of a primary.  "wanted" is true while another server shall take over. */
void
pgraft_hand_over_round(bool wanted)
{
	PgraftFailover *failover = pgraft_failover();
	int64 now = pgraft_boottime();
	bool may_proceed = failover->stopping != 0 || !PGRAFT_PREVENTS_START(failover->problem);
	PgraftHandOverStep last = wanted ? PGRAFT_READ(failover->hand_over.last) : PGRAFT_HAND_OVER_NONE;

	/* The engine has given this order before it saw that the server is closed. */
	if (last != PGRAFT_HAND_OVER_NONE && progress.step > PGRAFT_HAND_OVER_POOLERS)
		last = PGRAFT_HAND_OVER_RESTART;
	if (is_overdue(now))
	{
		ereport(LOG, (errmsg("postponing the switchover"), progress.step == PGRAFT_HAND_OVER_RESTART ?
															   errdetail("The postmaster does not respond.") :
															   errdetail("The pgraft engine does not respond.")));
		go_back(failover, PGRAFT_HAND_OVER_NONE);
		progress.state = PGRAFT_STEP_OVERDUE;
	}
	else if (progress.step > last && progress.step != PGRAFT_HAND_OVER_RESTART)
		go_back(failover, last);
	else if (last == PGRAFT_HAND_OVER_NONE && progress.step != PGRAFT_HAND_OVER_RESTART)
		progress.state = PGRAFT_STEP_DONE;
	while ((progress.state = check(failover, now)) == PGRAFT_STEP_DONE && progress.step < last && may_proceed)
		begin(failover, progress.step + 1);
	report(&failover->hand_over, Max(now, progress.since_ns));
}

/* Called when the worker starts.  An earlier one can have ended in the middle, and its order is obsolete. */
void
pgraft_hand_over_reset(void)
{
	PgraftFailover *failover = pgraft_failover();

	failover->hand_over.last = PGRAFT_HAND_OVER_NONE;
	go_back(failover, PGRAFT_HAND_OVER_NONE);
	report(&failover->hand_over, progress.since_ns);
}

/* Writes the record with which the engine tests the replay of the successor.  Called in each round of a primary. */
void
pgraft_hand_over_write_record(void)
{
	static int64 written = 0;
	int64 wanted = PGRAFT_READ(pgraft_failover()->records_wanted);

	if (wanted != written)
		pgraft_flush_new_record();
	written = wanted;
}

/* Whether the server restarts or stops now. */
bool
pgraft_hand_over_is_done(void)
{
	return progress.step == PGRAFT_HAND_OVER_RESTART;
}
