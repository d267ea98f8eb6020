/*
 * blockers.c
 *	  Ends the sessions of a standby that block replay while an election or a switchover waits for it.
 *
 * It is not known which sessions block replay.  So all transactions are canceled first,
 * as for a recovery conflict.  A session ignores this while it writes to its client or
 * reads a message from it, or if its process is stopped.  Such sessions are terminated.
 * Some functions also ignore SIGTERM.  In that case, the server restarts.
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

#include "failover/blockers.h"
#include "failover/restart.h"
#include "failover/sessions.h"
#include "failover/stalled.h"
#include "shmem/shared.h"

/* A session that ignores the cancel for this many calls of pgraft_blockers_end() is terminated. */
#define CALLS_MAX			3

/* After this many calls, about 10 seconds, the server restarts. */
#define RESTART_CALLS		50

/* What the last call has found in an entry of the array of processes. */
typedef struct Suspect
{
	int			pid;
	LocalTransactionId transaction;
	int			calls;			/* consecutive calls that found the same transaction */
} Suspect;

static Suspect *suspects = NULL;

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

/* If replay waits for a disk, ending sessions does not help. */
static bool
replay_waits_for_disk(void)
{
	PGPROC	   *startup = AuxiliaryPidGetProc(pgraft_sessions_find(B_STARTUP));

	return startup != NULL && PGRAFT_WAIT_CLASS(startup) == PG_WAIT_IO;
}

static void
terminate(const Suspect *suspect)
{
	if (suspect->calls == CALLS_MAX)
		ereport(LOG,
				(errmsg("terminating process %d, because it can block replay", suspect->pid),
				 errdetail("A change of the primary waits for replay. The process has ignored a cancel, "
						   "for example because its client does not read.")));
	/* The signals fail if the process has ended. */
	(void) kill(suspect->pid, SIGTERM);
	pgraft_stalled_signal(suspect->pid, PGRAFT_STALLED_REPLAY);
	(void) kill(suspect->pid, SIGCONT);
	if (suspect->calls >= RESTART_CALLS && !PGRAFT_PREVENTS_START(pgraft_failover()->problem))
	{
		ereport(LOG,
				(errmsg("restarting, because process %d does not end and can block replay", suspect->pid),
				 errdetail("A change of the primary waits for replay.")));
		pgraft_restart_demote();
	}
}

/* Called repeatedly while replay makes no progress. */
void
pgraft_blockers_end(void)
{
	cancel_transactions();
	if (replay_waits_for_disk())
		return;
	if (suspects == NULL)
		suspects = MemoryContextAllocZero(TopMemoryContext, MaxBackends * sizeof(Suspect));
	for (int i = 0; i < MaxBackends; i++)
	{
		const PGPROC *process = &ProcGlobal->allProcs[i];
		Suspect		before = suspects[i];
		Suspect		now = {.pid = process->pid};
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

/* Called when replay has made progress, or is no longer awaited. */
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
