/*
 * paused_receiver.c
 *	  Lets a standby stream while its replay is paused.
 *
 * The startup process starts the WAL receiver when it has replayed all WAL.  If the
 * connection ends while a user has paused replay, nothing would be received until somebody
 * resumes it.  So the worker starts a WAL receiver then.
 *
 * This one does not show that replay is complete, so it must not promise an epoch; see
 * receiver.c.  It ends when replay continues or another epoch is promised, and the startup
 * process starts the next one.
 *
 * Threads: the WAL receiver, and the worker's main thread for pgraft_paused_receiver_start().
 * Locks: ControlFileLock, and the spinlocks of WalRcv and of the recovery state.
 */
#include "prelude.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "replication/walreceiver.h"

#include "failover/wal/paused_receiver.h"
#include "failover/wal/replay.h"
#include "shmem/shared.h"

/* Identifies the WAL receiver.  The startup process uses primary_conninfo. */
#define CONNECTION "application_name=pgraft_paused"

/* Whether this process is such a WAL receiver. */
static bool during_pause = false;

/* Called with the connection string for which the WAL receiver was started. */
void
pgraft_paused_receiver_init(const char *connection)
{
	during_pause = strcmp(connection, CONNECTION) == 0;
}

/* Called by every WAL receiver before it promises an epoch, and while it streams. */
void
pgraft_paused_receiver_check(int64 promised)
{
	if (during_pause && (!pgraft_replay_is_paused() || pgraft_failover()->waited_epoch != promised))
		proc_exit(0);
}

/*
 * Called while a standby that follows a primary receives nothing.
 *
 * The startup process expects a WAL receiver only if it allows others to create WAL files.
 */
void
pgraft_paused_receiver_start(void)
{
	TimeLineID timeline;
	XLogRecPtr received = GetWalRcvFlushRecPtr(NULL, &timeline);

	if (GetRecoveryPauseState() == RECOVERY_PAUSED && IsInstallXLogFileSegmentActive() &&
		received != InvalidXLogRecPtr && !WalRcvRunning())
		RequestXLogStreaming(timeline, received, CONNECTION, NULL, false);
}
