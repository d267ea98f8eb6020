/*
 * backup_recovery.c
 *	  A temporary server that recovers a base backup.
 *
 * org.pgraft.database.restore.RestoreServer starts it in a folder, next to the running
 * server.  It has no engine and no clients.  At the end of the recovery, it reports its
 * position.  It then stops as a standby, or is promoted to a timeline that the cluster
 * has not used.  PostgreSQL alone can do neither at the end of the archive.
 *
 * Threads: the postmaster, and the process that recovers.  Locks: XidGenLock.
 */
#include "prelude.h"

#include <signal.h>
#include <sys/prctl.h>

#include "access/heapam_xlog.h"
#include "access/timeline.h"
#include "access/transam.h"
#include "access/xact.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_tablespace_d.h"
#include "commands/dbcommands_xlog.h"
#include "commands/tablespace.h"
#include "storage/ipc.h"
#include "utils/timestamp.h"

#include "failover/wal/backup_recovery.h"
#include "failover/wal/tablespace.h"
#include "failover/wal/timeline.h"

/* The name of the folder. */
#define FOLDER_VARIABLE "PGRAFT_RECOVERY_FOLDER"

/* The lowest number for the new timeline.  Without it, the server is not promoted. */
#define TIMELINE_VARIABLE "PGRAFT_RECOVERY_TIMELINE"

/* The exit status of the startup process for recovery_target_action = shutdown. */
#define SHUT_DOWN 3

static void (*original_redo[RM_N_BUILTIN_IDS])(XLogReaderState *record);

/* PostgreSQL's own "last completed transaction" can be an abort. */
static TransactionId last_commit = InvalidTransactionId;
static TimestampTz last_commit_time = 0;

/* The first record after the end of the last transaction for which can_be_drop() is true. */
static XLogRecPtr uncommitted_drop = InvalidXLogRecPtr;

/*
 * DROP DATABASE and DROP TABLESPACE destroy their objects before they commit.  The first
 * begins with an in-place update of pg_database, the only shared table that has such updates.
 */
static bool
can_be_drop(XLogReaderState *record)
{
	RmgrId manager = XLogRecGetRmid(record);
	int info = XLogRecGetInfo(record) & ~XLR_INFO_MASK;

	return (manager == RM_DBASE_ID && info == XLOG_DBASE_DROP) ||
		   (manager == RM_TBLSPC_ID && info == XLOG_TBLSPC_DROP) ||
		   (manager == RM_HEAP_ID && (info & XLOG_HEAP_OPMASK) == XLOG_HEAP_INPLACE &&
			PGRAFT_BLOCK_TABLESPACE(XLogRecGetBlock(record, 0)) == GLOBALTABLESPACE_OID);
}

static void
observe_transaction(XLogReaderState *record)
{
	int operation = XLogRecGetInfo(record) & XLOG_XACT_OPMASK;
	xl_xact_parsed_commit commit;

	if (operation != XLOG_XACT_ASSIGNMENT && operation != XLOG_XACT_INVALIDATIONS)
		uncommitted_drop = InvalidXLogRecPtr;
	if (operation != XLOG_XACT_COMMIT && operation != XLOG_XACT_COMMIT_PREPARED)
		return;
	ParseCommitRecord(XLogRecGetInfo(record), (xl_xact_commit *) XLogRecGetData(record), &commit);
	last_commit = operation == XLOG_XACT_COMMIT ? XLogRecGetXid(record) : commit.twophase_xid;
	last_commit_time = commit.xact_time;
}

static void
redo(XLogReaderState *record)
{
	if (XLogRecGetRmid(record) == RM_XACT_ID)
		observe_transaction(record);
	else if (reachedConsistency && uncommitted_drop == InvalidXLogRecPtr && can_be_drop(record))
		uncommitted_drop = record->ReadRecPtr;
	original_redo[XLogRecGetRmid(record)](record);
}

static void
observe(RmgrId manager)
{
	original_redo[manager] = RmgrTable[manager].rm_redo;
	RmgrTable[manager].rm_redo = redo;
}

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
	const char *commit = "";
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

	if (TransactionIdIsValid(last_commit))
		commit = psprintf("transaction %u at %s", last_commit, timestamptz_to_str(last_commit_time));
	ereport(LOG, (errmsg("pgraft has recovered: %u %llu %llu %llu %s", replayed, (unsigned long long) end,
						 (unsigned long long) U64FromFullTransactionId(ReadNextFullTransactionId()),
						 (unsigned long long) uncommitted_drop, commit)));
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
	observe(RM_XACT_ID);
	observe(RM_HEAP_ID);
	observe(RM_DBASE_ID);
	observe(RM_TBLSPC_ID);
	pgraft_timeline_install_with(end_of_recovery);
	return true;
}
