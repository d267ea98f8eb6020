/*
 * replay.c
 *	  Replay of WAL on a standby.
 *
 * A standby can be elected only when it has replayed all of its WAL.  A user can
 * have paused replay, sessions can block it (blockers.c), and it pauses if the
 * primary uses higher settings.
 *
 * Threads: the worker's main thread.  Locks: the spinlock of the recovery state.
 */
#include "prelude.h"

#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "replication/walreceiver.h"

#include "failover/wal/blockers.h"
#include "failover/wal/delay.h"
#include "failover/settings/limits.h"
#include "failover/restart/recovery.h"
#include "failover/wal/replay.h"
#include "failover/fence/sessions.h"
#include "shmem/shared.h"

/* Replay that makes no progress for this time is blocked. */
#define BLOCKED_NS (200 * PGRAFT_NS_PER_MS)

/* After this time, operators learn which process delays an election or a promotion. */
#define DELAYED_NS PGRAFT_NS_PER_S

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
	bool valid;
	ControlFileData *control;

	consistent = consistent || HotStandbyActive();
	/* The startup process updates the file before it replays the first record. */
	if (consistent || GetXLogReplayRecPtr(NULL) == InvalidXLogRecPtr)
		return consistent;
	control = get_controlfile(DataDir, &valid);
	consistent = valid && control->state == DB_IN_ARCHIVE_RECOVERY && !control->backupEndRequired &&
				 control->backupEndPoint == InvalidXLogRecPtr && control->minRecoveryPoint <= GetXLogReplayRecPtr(NULL);
	pfree(control);
	return consistent;
}

/* At the start of the server, it is not known how much WAL was received. */
static bool
is_complete(XLogRecPtr replayed)
{
	XLogRecPtr received = GetWalRcvFlushRecPtr(NULL, NULL);

	return received != InvalidXLogRecPtr && replayed >= received;
}

/* Whether a complete record waits for replay. */
static bool
has_work(const PgraftFailover *failover, XLogRecPtr received)
{
	if (failover->role != PGRAFT_SERVER_STANDBY || pgraft_replay_is_paused() || pgraft_delay_is_used())
		return false;
	/* After a start, the WAL receiver is started as soon as no record is left. */
	if (received == InvalidXLogRecPtr)
		return failover->wal_end != InvalidXLogRecPtr;
	/* WAL that ends at the end of a page can end within a record. */
	return failover->flushed_wal > failover->wal_end ||
		   ((int64) received > failover->wal_end && received % XLOG_BLCKSZ != 0);
}

/*
 * Adds the WAL that waits for replay to the report of the server.
 *
 * The WAL receiver publishes a position, reads the promise, and then confirms the position.
 * So with the opposite order here, the result includes all that it can ever confirm to the
 * primary of an earlier epoch.  Before its first start, the disk can have more WAL.
 */
void
pgraft_replay_report(void)
{
	static int64 last = 0;
	PgraftFailover *failover = pgraft_failover();
	int64 promised = PGRAFT_READ(failover->promised);
	TimeLineID timeline;
	XLogRecPtr received;

	pg_memory_barrier();
	received = GetWalRcvFlushRecPtr(NULL, &timeline);
	if (received == InvalidXLogRecPtr && failover->role == PGRAFT_SERVER_FAILED)
		received = pgraft_recovery_received(&timeline);
	failover->received_wal = Max(failover->wal_end, (int64) received);
	failover->received_epoch = Max(failover->timeline, (int64) timeline);
	failover->received_promise = received == InvalidXLogRecPtr ? 0 : promised;
	/* The search for the cause reads the state of all sessions, so it is omitted while replay advances. */
	if (failover->wal_end != last || !has_work(failover, received))
		failover->replay_stall = PGRAFT_STALL_NONE;
	else
		failover->replay_stall = pgraft_blockers_may_delay() ? PGRAFT_STALL_WAITS : PGRAFT_STALL_HANGS;
	last = failover->wal_end;
}

/*
 * Makes sure that replay completes soon.  Called in each round while this server
 * must report the end of its WAL, or a switchover waits for it.
 */
void
pgraft_replay_complete(void)
{
	static XLogRecPtr last = InvalidXLogRecPtr;
	static int64 blocked_at = 0;
	XLogRecPtr replayed = GetXLogReplayRecPtr(NULL);
	int64 now = pgraft_boottime();

	if (pgraft_replay_is_paused() && pgraft_limits_suffice())
	{
		ereport(LOG, (errmsg("resuming replay, because a primary is being elected")));
		SetRecoveryPause(false);
	}
	if (HotStandbyActive() && !pgraft_replay_is_paused() && !is_complete(replayed))
		pgraft_blockers_watch(replayed);
	if (replayed != last)
	{
		last = replayed;
		pgraft_blockers_forget();
		blocked_at = now + BLOCKED_NS;
	}
	else if (now > blocked_at && HotStandbyActive() && !is_complete(replayed))
	{
		pgraft_blockers_end();
		blocked_at = now + BLOCKED_NS;
	}
}

/* Whether the server waits for the WAL receiver to end, or to report that replay is complete. */
static bool
awaits_receiver(bool promoting)
{
	const PgraftFailover *failover = pgraft_failover();

	if (promoting)
		return *(volatile WalRcvState *) &WalRcv->walRcvState == WALRCV_STOPPING;
	return PGRAFT_READ(failover->receiver_epoch) < PGRAFT_READ(failover->promised) ||
		   is_complete(GetXLogReplayRecPtr(NULL));
}

/*
 * Names the process that delays the end of replay or the promotion of this server.
 * Called in each round.
 */
void
pgraft_replay_name_delay(bool completing, bool promoting)
{
	static int64 due = 0;
	PgraftFailover *failover = pgraft_failover();
	char name[sizeof(failover->delayed_by)] = "";
	int pid;

	if (!completing && !promoting)
	{
		due = 0;
		failover->delayed_by[0] = '\0';
		pgraft_blockers_admit();
		return;
	}
	if (due == 0)
		due = pgraft_boottime() + DELAYED_NS;
	if (pgraft_boottime() < due)
		return;
	due = pgraft_boottime() + BLOCKED_NS;
	if (completing && (pid = pgraft_blockers_remaining()) != 0)
		snprintf(name, sizeof(name), "a session with process id %d", pid);
	else if ((pid = *(volatile pid_t *) &WalRcv->pid) != 0 && awaits_receiver(!completing))
		snprintf(name, sizeof(name), "the WAL receiver with process id %d", pid);
	else if ((pid = pgraft_sessions_find(B_STARTUP)) != 0)
		snprintf(name, sizeof(name), "the startup process with process id %d", pid);
	memcpy(failover->delayed_by, name, sizeof(name));
}

/* Whether replay is paused until a restart raises the settings; see limits.c. */
bool
pgraft_replay_needs_restart(void)
{
	return pgraft_replay_is_paused() && !pgraft_limits_suffice();
}
