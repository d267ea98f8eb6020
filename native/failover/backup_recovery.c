/*
 * backup_recovery.c
 *	  A temporary server that recovers a base backup.
 *
 * org.pgraft.cutover.restore.Recovery starts it in a folder, next to the running
 * server.  It has no engine and no clients.  At the end of the recovery, it reports its
 * position.  It then stops as a standby, or is promoted to a timeline that the cluster
 * has not used.  PostgreSQL alone can do neither at the end of the archive.
 *
 * Threads: the postmaster, and the process that recovers.  Locks: XidGenLock.
 */
#include "prelude.h"

#include <signal.h>
#include <sys/prctl.h>

#include "access/timeline.h"
#include "access/transam.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "storage/ipc.h"
#include "utils/timestamp.h"

#include "failover/backup_recovery.h"
#include "failover/tablespace.h"
#include "failover/timeline.h"

/* The name of the folder. */
#define FOLDER_VARIABLE "PGRAFT_RECOVERY_FOLDER"

/* The lowest number for the new timeline.  Without it, the server is not promoted. */
#define TIMELINE_VARIABLE "PGRAFT_RECOVERY_TIMELINE"

/* The exit status of the startup process for recovery_target_action = shutdown. */
#define SHUT_DOWN 3

static void
prepare_promotion(TimeLineID lowest, TimeLineID replayed)
{
	TimeLineID next = findNewestTimeLine(Max(lowest - 1, recoveryTargetTLI)) + 1;

	/* No placeholder may replace the history of a timeline that the restore abandons. */
	restoreTimeLineHistoryFiles(2, next);
	SetConfigOption("restore_command", "", PGC_POSTMASTER, PGC_S_OVERRIDE);
	pgraft_timeline_reserve(next);
	recoveryTargetTLI = replayed;
}

static void
end_of_recovery(void)
{
	const char *lowest = getenv(TIMELINE_VARIABLE);
	TimestampTz last = GetLatestXTime();
	TimeLineID replayed;
	XLogRecPtr end = GetXLogReplayRecPtr(&replayed);

	/* A crash after the promotion. */
	if (!ArchiveRecoveryRequested)
		return;
	if (!reachedConsistency)
		ereport(FATAL, (errmsg("the archive lacks WAL that was written during the backup")));

	/* If the first file of a timeline is missing, PostgreSQL continues on its parent. */
	if (tliOfPointInHistory(end - 1, readTimeLineHistory(recoveryTargetTLI)) != replayed)
		ereport(FATAL, (errmsg("the archive lacks WAL of timeline %u", recoveryTargetTLI)));

	ereport(LOG, (errmsg("pgraft has recovered: %u %llu %llu %s", replayed, (unsigned long long) end,
						 (unsigned long long) U64FromFullTransactionId(ReadNextFullTransactionId()),
						 last == 0 ? "" : timestamptz_to_str(last))));
	if (lowest == NULL)
		proc_exit(SHUT_DOWN);
	prepare_promotion((TimeLineID) strtoul(lowest, NULL, 10), replayed);
}

/* Called while the library is preloaded.  Returns whether this is such a server. */
bool
pgraft_backup_recovery_install(void)
{
	const char *folder = getenv(FOLDER_VARIABLE);

	if (folder == NULL)
		return false;

	/*
	 * The server ends with the engine.  It adopts the processes of restore_command, because
	 * the postmaster of a container would take their end for a crash.
	 */
	(void) prctl(PR_SET_PDEATHSIG, SIGQUIT);
	(void) prctl(PR_SET_CHILD_SUBREAPER, 1);
	pgraft_tablespace_install(folder);
	pgraft_timeline_install_with(end_of_recovery);
	return true;
}
