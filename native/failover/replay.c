/*
 * replay.c
 *	  Replay of WAL on a standby.
 *
 * A standby can be elected only when it has replayed all of its WAL.  A user can
 * have paused replay, sessions can block it, and it pauses if the primary uses
 * higher settings.
 *
 * Threads: the worker's main thread.  Locks: ProcArrayLock, and the spinlock of
 * the recovery state.
 */
#include "prelude.h"

#include "access/transam.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "replication/walreceiver.h"
#include "storage/procarray.h"
#include "storage/procsignal.h"
#include "storage/standby.h"

#include "failover/delay.h"
#include "failover/limits.h"
#include "failover/replay.h"
#include "shmem/shared.h"

/* Replay that makes no progress for this time is blocked. */
#define BLOCKED_NS			(200 * PGRAFT_NS_PER_MS)

/* Whether the server can be read and replays WAL.  Clients must not be sent to the old data of a delayed standby. */
bool
pgraft_replay_is_active(void)
{
	return HotStandbyActive() && !pgraft_replay_is_paused() && !pgraft_delay_is_used();
}

bool
pgraft_replay_is_paused(void)
{
	return GetRecoveryPauseState() != RECOVERY_NOT_PAUSED;
}

/*
 * Whether the data is consistent, so that recovery could end here.  A server can be
 * consistent long before it can be read: queries also need a snapshot, which the WAL
 * does not contain while a transaction with many subtransactions is in progress.
 *
 * Only the startup process knows this, so this function compares the control file as
 * CheckRecoveryConsistency() does.  The minimum recovery point in the file can already
 * be a later one, which will be reached soon.
 */
bool
pgraft_replay_is_consistent(void)
{
	static bool consistent = false;
	bool		valid;
	ControlFileData *control;

	consistent = consistent || HotStandbyActive();
	/* The startup process updates the file before it replays the first record. */
	if (consistent || GetXLogReplayRecPtr(NULL) == InvalidXLogRecPtr)
		return consistent;
	control = get_controlfile(DataDir, &valid);
	consistent = valid && control->state == DB_IN_ARCHIVE_RECOVERY &&
		!control->backupEndRequired && control->backupEndPoint == InvalidXLogRecPtr &&
		control->minRecoveryPoint <= GetXLogReplayRecPtr(NULL);
	pfree(control);
	return consistent;
}

/*
 * Cancels the queries of all sessions, and ends the sessions that are idle in a
 * transaction.  It is not known which of them block replay.
 */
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

/* At the start of the server, it is not known how much WAL was received. */
static bool
is_complete(XLogRecPtr replayed)
{
	XLogRecPtr	received = GetWalRcvFlushRecPtr(NULL, NULL);

	return received != InvalidXLogRecPtr && replayed >= received;
}

/*
 * Makes sure that replay completes soon.  Called in each round while this server
 * must report the end of its WAL.
 */
void
pgraft_replay_complete(void)
{
	static XLogRecPtr last = InvalidXLogRecPtr;
	static int64 blocked_at = 0;
	XLogRecPtr	replayed = GetXLogReplayRecPtr(NULL);
	int64		now = pgraft_boottime();

	if (pgraft_replay_is_paused() && pgraft_limits_suffice())
	{
		ereport(LOG, (errmsg("resuming replay, because a primary is being elected")));
		SetRecoveryPause(false);
	}
	if (replayed != last)
	{
		last = replayed;
		blocked_at = now + BLOCKED_NS;
	}
	else if (now > blocked_at && HotStandbyActive() && !is_complete(replayed))
	{
		cancel_transactions();
		blocked_at = now + BLOCKED_NS;
	}
}

/* Whether replay is paused until a restart raises the settings; see limits.c. */
bool
pgraft_replay_needs_restart(void)
{
	return pgraft_replay_is_paused() && !pgraft_limits_suffice();
}
