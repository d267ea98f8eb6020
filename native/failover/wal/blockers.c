/*
 * blockers.c
 *	  Ends the sessions of a standby that block replay while an election or a switchover waits for it.
 *
 * It is not known which sessions block replay.  So all transactions are canceled first,
 * as for a recovery conflict.  A session ignores this while it writes to its client or
 * reads a message from it, or if its process is stopped.  Such sessions are terminated.
 * Some functions also ignore SIGTERM.  In that case, the server restarts.
 *
 * New transactions can block each record again, and a role chooses how many records there
 * are.  So if replay mostly waits or hardly advances for some seconds, the server
 * ends all sessions, and is fenced until replay is no longer awaited.
 *
 * A session needs no transaction to block replay: DROP DATABASE waits for all processes.
 *
 * Threads: the worker's main thread.  Locks: ProcArrayLock.
 */
#include "prelude.h"

#include <signal.h>

#include "access/transam.h"
#include "storage/procarray.h"
#include "storage/procsignal.h"
#include "storage/standby.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "failover/wal/blockers.h"
#include "failover/restart/restart.h"
#include "failover/fence/sessions.h"
#include "failover/fence/stalled.h"
#include "shmem/shared.h"

/* A session that ignores the cancel for this many calls of pgraft_blockers_end() is terminated. */
#define CALLS_MAX 3

/* After this many calls, about 10 seconds, the server restarts. */
#define RESTART_CALLS 50

/* All sessions end if replay advances less than this in such a period. */
#define PERIOD_NS	 (5 * PGRAFT_NS_PER_S)
#define PERIOD_BYTES (5 * 1024 * 1024)

/* What the last call has found in an entry of the array of processes. */
typedef struct Suspect
{
	int pid;
	LocalTransactionId transaction;
	int calls; /* consecutive calls that found the same transaction */
} Suspect;

static Suspect *suspects = NULL;

/* A period in which replay is awaited. */
typedef struct Period
{
	int64 ends_ns;	  /* BOOTTIME, 0: none has begun */
	XLogRecPtr start; /* position of replay at its start */
	int blocked;	  /* rounds in which a session could be the cause, minus the others */
	int waiting;	  /* the same for those of them in which replay has certainly waited */
	XLogRecPtr last;  /* position of replay in the last round */
} Period;

static Period period;

static void
cancel_transactions(void)
{
	for (VirtualTransactionId *transaction = GetConflictingVirtualXIDs(InvalidTransactionId, InvalidOid);
		 VirtualTransactionIdIsValid(*transaction); transaction++)
#if PG_VERSION_NUM >= 190000
		(void) SignalRecoveryConflictWithVirtualXID(*transaction, RECOVERY_CONFLICT_SNAPSHOT);
#else
		(void) CancelVirtualTransaction(*transaction, PROCSIG_RECOVERY_CONFLICT_SNAPSHOT);
#endif
}

/* The event for which an auxiliary process waits, or 0. */
static uint32
wait_event(BackendType type)
{
	PGPROC *process = AuxiliaryPidGetProc(pgraft_sessions_find(type));

	return process != NULL ? PGRAFT_WAIT_EVENT(process) : 0;
}

/* The class of the event for which the startup process waits, or 0. */
static uint32
replay_waits_for(void)
{
	return PGRAFT_WAIT_CLASS(wait_event(B_STARTUP));
}

/* After max_standby_streaming_delay, the startup process waits for sessions without a wait event. */
static bool
replay_may_wait_for_session(void)
{
	uint32 event = wait_event(B_STARTUP);
	uint32 class = PGRAFT_WAIT_CLASS(event);

#if PG_VERSION_NUM < 190000
	/* Any role can keep a page locked for hours, with an index scan.  Later releases use another class for that. */
	if (event == (PG_WAIT_LWLOCK | LWTRANCHE_BUFFER_CONTENT))
		return true;
#endif
	return class != PG_WAIT_IO && class != PG_WAIT_LWLOCK && class != PG_WAIT_ACTIVITY && class != PG_WAIT_TIMEOUT;
}

/* Whether replay can be waiting for a session or for a disk.  It also waits for locks of the checkpointer. */
bool
pgraft_blockers_may_delay(void)
{
	uint32 class = replay_waits_for();

	return replay_may_wait_for_session() || class == PG_WAIT_IO ||
		   (class != PG_WAIT_ACTIVITY && PGRAFT_WAIT_CLASS(wait_event(B_CHECKPOINTER)) == PG_WAIT_IO);
}

/* These calls fail if the process has ended. */
static void
end_process(int pid)
{
	(void) kill(pid, SIGTERM);
	pgraft_stalled_signal(pid, PGRAFT_STALLED_REPLAY);
	(void) kill(pid, SIGCONT);
}

static void
terminate(const Suspect *suspect)
{
	if (suspect->calls == CALLS_MAX)
		ereport(LOG, (errmsg("terminating process %d, because it can block replay", suspect->pid),
					  errdetail("A change of the primary waits for replay. The process has ignored a cancel, "
								"for example because its client does not read.")));
	end_process(suspect->pid);
	if (suspect->calls >= RESTART_CALLS && !PGRAFT_PREVENTS_START(pgraft_failover()->problem))
	{
		ereport(LOG, (errmsg("restarting, because process %d does not end and can block replay", suspect->pid),
					  errdetail("A change of the primary waits for replay.")));
		pgraft_restart_demote();
	}
}

/* Called repeatedly while replay makes no progress. */
void
pgraft_blockers_end(void)
{
	cancel_transactions();
	/* Ending sessions does not help then. */
	if (replay_waits_for() == PG_WAIT_IO)
		return;
	if (suspects == NULL)
		suspects = MemoryContextAllocZero(TopMemoryContext, MaxBackends * sizeof(Suspect));
	for (int i = 0; i < MaxBackends; i++)
	{
		const PGPROC *process = &ProcGlobal->allProcs[i];
		Suspect before = suspects[i];
		Suspect now = {.pid = process->pid};
		VirtualTransactionId transaction;

		GET_VXID_FROM_PGPROC(transaction, *process);
		now.transaction = transaction.localTransactionId;
		if (now.pid != 0 && now.pid != MyProcPid &&
			(LocalTransactionIdIsValid(now.transaction) || PGRAFT_WAIT_EVENT(process) == WAIT_EVENT_CLIENT_WRITE))
			now.calls = now.pid == before.pid && now.transaction == before.transaction ? before.calls + 1 : 1;
		suspects[i] = now;
		if (now.calls >= CALLS_MAX)
			terminate(&now);
	}
}

/* Called when replay has made progress. */
void
pgraft_blockers_forget(void)
{
	if (suspects != NULL)
		pfree(suspects);
	suspects = NULL;
}

/* Returns the id of a process that was terminated and has not ended, or 0. */
int
pgraft_blockers_remaining(void)
{
	for (int i = 0; suspects != NULL && i < MaxBackends; i++)
		if (suspects[i].calls > CALLS_MAX)
			return suspects[i].pid;
	return 0;
}

static void
evict(void)
{
	PgraftFailover *failover = pgraft_failover();

	if (failover->evicting == 0)
		ereport(LOG, (errmsg("terminating all sessions, because they still block replay"),
					  errdetail("A change of the primary waits for replay. New sessions are refused until then.")));
	failover->evicting = 1;
	pg_memory_barrier();
	/* The first entries are those of clients. */
	for (int i = 0; i < MaxConnections; i++)
	{
		int pid = *(volatile int *) &ProcGlobal->allProcs[i].pid;

		/* Before PostgreSQL 17, an unused entry keeps its last process id. */
		if (BackendPidGetProc(pid) == &ProcGlobal->allProcs[i])
			end_process(pid);
	}
}

/* Called in each round while replay is awaited, runs, and is not complete. */
void
pgraft_blockers_watch(XLogRecPtr replayed)
{
	bool blocked = replay_may_wait_for_session();

	period.blocked += blocked ? 1 : -1;
	/* A role can put much WAL between the records that it blocks, so the distance alone proves no progress. */
	period.waiting += blocked && (replay_waits_for() != 0 || replayed == period.last) ? 1 : -1;
	period.last = replayed;
	if (pgraft_boottime() < period.ends_ns)
		return;
	if (period.ends_ns != 0 && (period.waiting > 0 || (period.blocked > 0 && replayed - period.start < PERIOD_BYTES)))
		evict();
	period = (Period) {.ends_ns = pgraft_boottime() + PERIOD_NS, .start = replayed, .last = replayed};
}

/* Called when replay is no longer awaited. */
void
pgraft_blockers_admit(void)
{
	pgraft_blockers_forget();
	period.ends_ns = 0;
	pgraft_failover()->evicting = 0;
}
