/*
 * hand_over.c
 *	  Prepares the primary for a switchover or a shutdown.
 *
 * A shutdown writes a checkpoint while nobody can write.  So the server writes
 * most of it before, while sessions continue.  With many dirty buffers, it writes no
 * checkpoint at all (quick_shutdown.c).  Next, poolers finish their transactions
 * (poolers.c).  Then the server admits no new transactions, waits until the clients of
 * the commits in progress have their answers, and restarts as a standby.  If somebody
 * has requested a shutdown, it stops instead.
 *
 * The pause of a pooler can itself keep a transaction open, if that needs a second
 * connection.  So a switchover lets the poolers resume, and tries again a few times, before
 * it ends transactions.
 *
 * Commits that wait for anything but a disk or a standby are ended, because any role could
 * otherwise prevent a switchover.
 *
 * If the standbys do not confirm these commits in time, a switchover is postponed,
 * because a restart would end the sessions without an answer.  The same happens if no
 * standby receives WAL, if the postmaster does not restart the server, or if the server
 * would not start again.  The leader cancels the switchover after some time.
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
#include "failover/restart/hand_over.h"
#include "failover/fence/poolers.h"
#include "failover/restart/quick_shutdown.h"
#include "failover/restart/restart.h"
#include "failover/fence/sessions.h"
#include "failover/fence/stalled.h"
#include "failover/restart/start_check.h"
#include "guc.h"
#include "shmem/shared.h"

/* The leader cancels a switchover after 90 s, and a cold target can take 30 s of these. */
#define CHECKPOINT_LIMIT_NS (45 * PGRAFT_NS_PER_S)

#define STOPPING_LIMIT_NS (3 * PGRAFT_NS_PER_S)
#define COMMITS_LIMIT_NS  (2 * PGRAFT_NS_PER_S)
#define YIELD_AFTER_NS	  PGRAFT_NS_PER_S
#define YIELD_AGAIN_NS	  (200 * PGRAFT_NS_PER_MS)
#define ANSWERS_LIMIT_NS  PGRAFT_NS_PER_S
#define RESTART_LIMIT_NS  (5 * PGRAFT_NS_PER_S)
#define POSTPONE_NS		  (5 * PGRAFT_NS_PER_S)

/*
 * How often poolers resume in one switchover, and for how long.  With whole seconds, each pause
 * would meet a job that runs once per second at the same point.
 */
#define RESUMES_MAX 3
#define RESUME_NS	(2300 * PGRAFT_NS_PER_MS)

/* While WAL is flushed, a switchover waits up to this time for commits. */
#define SLOW_COMMITS_NS (10 * PGRAFT_NS_PER_S)

typedef enum Step
{
	NOT_STARTED,
	POSTPONED,
	CHECKPOINT,
	RESUMED,
	POOLERS,
	DRAINED,
	COMMITS,
	ANSWERS,
	RESTART
} Step;

static Step step = NOT_STARTED;
static int64 step_ends;
static XLogRecPtr checkpoint_start;
static int64 flushed_before;
static int64 yield_due;
static TimestampTz commits_ended;
static int64 closed_ns;
static int resumes;
static int64 resume_ends;

static void
begin(Step next, int64 limit_ns)
{
	step = next;
	step_ends = pgraft_boottime() + limit_ns;
}

/* Admits new transactions again, also those of poolers. */
static void
reopen(void)
{
	pgraft_failover()->closing = 0;
	pgraft_failover()->quick_shutdown = 0;
	pgraft_failover()->drained = 0;
	pgraft_failover()->hand_over_wait = PGRAFT_WAIT_FOR_NONE;
	pgraft_poolers_resume();
}

/* Until the next attempt, the server works as before. */
static void
postpone(const char *reason)
{
	ereport(LOG, (errmsg("postponing the switchover"), errdetail_internal("%s", reason)));
	reopen();
	begin(POSTPONED, POSTPONE_NS);
}

/*
 * Lets the poolers resume for a moment, if there is time for another pause.  These attempts
 * share the limit of the checkpoint, so that the leader does not cancel the switchover.
 */
static bool
resume_poolers(const PgraftFailover *failover)
{
	int64 ends = pgraft_boottime() + RESUME_NS;

	if (failover->stopping != 0 || resumes >= RESUMES_MAX ||
		ends + pgraft_pooler_timeout_ms * PGRAFT_NS_PER_MS > step_ends)
		return false;
	ereport(LOG,
			(errmsg("letting the poolers resume, because a transaction is still open"),
			 errdetail("The switchover will try again in about %d seconds.", (int) (RESUME_NS / PGRAFT_NS_PER_S))));
	pgraft_poolers_resume();
	resumes++;
	resume_ends = ends;
	step = RESUMED;
	return true;
}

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
end_blocked_commits(void)
{
	if (pgraft_boottime() < yield_due)
		return;
	/* Even if this process runs late, the commits have time to end after the first signal. */
	if (yield_due == closed_ns + YIELD_AFTER_NS)
		step_ends = Max(step_ends, pgraft_boottime() + COMMITS_LIMIT_NS - YIELD_AFTER_NS);
	pgraft_stalled_signal_all(PGRAFT_STALLED_COMMIT);
	yield_due = pgraft_boottime() + YIELD_AGAIN_NS;
}

/* Why the step COMMITS is not complete. */
static const char *
explain_late_commits(const PgraftFailover *failover)
{
	if (is_awaited(WAIT_EVENT_SYNC_REP) || pg_atomic_read_u32(&pgraft_failover()->committing) == 0 ||
		awaits_standby(failover))
		return "The standbys have not confirmed the latest WAL in time.";
	return "Commits in progress have not ended in time. The disk of this server is slow, or a process is stopped.";
}

/* Whether the postmaster has begun to stop this process, or may still do so. */
static bool
is_stopping(void)
{
	return ShutdownRequestPending || pgraft_boottime() <= step_ends;
}

/*
 * A commit waits for up to two fsyncs here, and two on a standby.  With slow disks,
 * a fixed limit would postpone each switchover.  So the limit restarts after each fsync.
 */
static void
wait_for_slow_disks(const PgraftFailover *failover)
{
	static int64 seen = 0;
	int64 flushed = (int64) GetFlushRecPtr(NULL) + flushed_by_standbys(failover);

	if (flushed != seen && failover->stopping == 0)
		step_ends = Min(pgraft_boottime() + COMMITS_LIMIT_NS, closed_ns + SLOW_COMMITS_NS);
	seen = flushed;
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
	return step == RESTART;
}

static void
take_step(bool may_close)
{
	PgraftFailover *failover = pgraft_failover();
	bool expired = pgraft_boottime() > step_ends;
	PgraftPause pause;

	if (PGRAFT_PREVENTS_START(failover->problem) && failover->stopping == 0 && step != RESTART)
	{
		if (step != POSTPONED || expired)
			postpone("This server would not start again as a standby, because of an error in its configuration.");
		return;
	}
	switch (step)
	{
		case POSTPONED:
			if (!expired && failover->stopping == 0)
				break;
			/* FALLTHROUGH */
		case NOT_STARTED:
			ereport(LOG, (failover->maintenance.restart_wanted != 0 ?
							  errmsg("restarting this server, as the cluster has requested") :
							  errmsg("another server is going to take over as the primary")));
			reopen();
			resumes = 0;
			resume_ends = 0;
			checkpoint_start = GetXLogInsertRecPtr();
			failover->quick_shutdown = pgraft_quick_shutdown_is_needed();
			if (failover->quick_shutdown == 0)
				pgraft_checkpoint_request();
			begin(CHECKPOINT, failover->stopping != 0 ? STOPPING_LIMIT_NS : CHECKPOINT_LIMIT_NS);
			break;
		case CHECKPOINT:
			if ((failover->quick_shutdown == 0 && !is_complete(checkpoint_start) && !expired) ||
				pgraft_start_check_is_pending())
				break;
			/* FALLTHROUGH */
		case RESUMED:
			if (pgraft_boottime() < resume_ends && failover->stopping == 0)
				break;
			/* Sessions can have dirtied many buffers meanwhile. */
			if (pgraft_quick_shutdown_is_needed())
				failover->quick_shutdown = 1;
			if (step == CHECKPOINT && expired && failover->quick_shutdown == 0)
				ereport(LOG, (errmsg("handing over before the checkpoint is complete"),
							  errdetail("The shutdown will take longer.")));
			step = POOLERS;
			/* FALLTHROUGH */
		case POOLERS:
			pause = pgraft_poolers_pause();
			if (pause == PGRAFT_PAUSE_PENDING || (pause == PGRAFT_PAUSE_BLOCKED && resume_poolers(failover)) ||
				!pgraft_poolers_drain())
				break;
			failover->drained = 1;
			step = DRAINED;
			/* FALLTHROUGH */
		case DRAINED:
			if (!may_close)
				break;
			failover->closing = 1;
			/* A session counts its commit first, and then reads "closing". */
			pg_memory_barrier();
			flushed_before = flushed_by_standbys(failover);
			closed_ns = pgraft_boottime();
			/* The shutdown waits for the standbys.  Without commits, only a new record shows that they respond. */
			if (failover->stopping == 0)
				pgraft_flush_new_record();
			begin(COMMITS, COMMITS_LIMIT_NS);
			yield_due = closed_ns + YIELD_AFTER_NS;
			/* FALLTHROUGH */
		case COMMITS:
			wait_for_slow_disks(failover);
			if (pg_atomic_read_u32(&failover->committing) > 0 || awaits_standby(failover))
			{
				end_blocked_commits();
				if (pgraft_boottime() <= step_ends)
					break;
				if (failover->stopping == 0)
				{
					postpone(explain_late_commits(failover));
					break;
				}
				ereport(LOG, (errmsg("ending sessions that are still committing"),
							  errdetail_internal("%s", explain_late_commits(failover))));
			}
			/* A session ends its transaction first, and then counts it as ended. */
			pg_memory_barrier();
			commits_ended = GetCurrentTimestamp();
			begin(ANSWERS, ANSWERS_LIMIT_NS);
			/* FALLTHROUGH */
		case ANSWERS:
			Assert(failover->closing != 0);
			if (pgraft_sessions_are_answering(commits_ended))
			{
				if (pgraft_boottime() <= step_ends)
					break;
				ereport(LOG, (errmsg("ending sessions that may not have answered a commit")));
			}
			if (failover->stopping != 0)
				pgraft_restart_stop(SIGINT);
			else
				pgraft_restart_request();
			begin(RESTART, RESTART_LIMIT_NS);
			break;
		case RESTART:
			if (!is_stopping())
				postpone("The postmaster does not respond.");
			break;
	}
}

static PgraftHandOverWait
current_wait(void)
{
	switch (step)
	{
		case POSTPONED:
			return PGRAFT_WAIT_FOR_POSTPONED;
		case CHECKPOINT:
			if (pgraft_start_check_is_pending())
				return PGRAFT_WAIT_FOR_TRIAL;
			return pgraft_failover()->quick_shutdown == 0 ? PGRAFT_WAIT_FOR_CHECKPOINT : PGRAFT_WAIT_FOR_NONE;
		case RESUMED:
		case POOLERS:
			return PGRAFT_WAIT_FOR_POOLERS;
		case COMMITS:
		case ANSWERS:
			return PGRAFT_WAIT_FOR_COMMITS;
		default:
			return PGRAFT_WAIT_FOR_NONE;
	}
}

/*
 * Takes the next step.  Called in each round while another server shall take over.
 * Without may_close, it stops when the poolers have paused.
 */
void
pgraft_hand_over(bool may_close)
{
	take_step(may_close);
	pgraft_failover()->hand_over_wait = current_wait();
}

/* Continues as the primary, unless the restart has begun.  restart.c ignores a request that comes too late. */
void
pgraft_hand_over_cancel(void)
{
	static bool first = true;

	/* An earlier worker can have ended in the middle. */
	if (first && step == NOT_STARTED)
		reopen();
	first = false;
	if (step == NOT_STARTED || (step == RESTART && is_stopping()))
		return;
	ereport(LOG, (errmsg("this server remains the primary")));
	reopen();
	step = NOT_STARTED;
}
