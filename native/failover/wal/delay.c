/*
 * delay.c
 *	  Standbys with recovery_min_apply_delay.
 *
 * Such a server has priority 0, so elections do not need it.  In an election, it keeps
 * its delay and cancels no queries.  PostgreSQL connects to a primary only when it
 * has replayed all WAL that it has.  So after an election or a restart, the server
 * receives nothing until the delay has passed, and its slot keeps the WAL.
 *
 * It can have received commits that the new primary does not have.  If it replayed them,
 * it would need a rewind, which brings it to the present state.  So it removes this WAL
 * first.  That needs a restart, because the startup process reads ahead.
 *
 * Threads: the worker's main thread, and the postmaster for pgraft_delay_start().
 * Locks: the spinlocks of WalRcv and of the recovery state.
 */
#include "prelude.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogreader.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "replication/walreceiver.h"
#include "storage/fd.h"
#include "utils/wait_event.h"

#include "failover/settings/small_file.h"
#include "failover/wal/delay.h"
#include "failover/settings/work_directory.h"
#include "shmem/shared.h"

/* Tells the next start which WAL to remove. */
#define FORK_FILE PGRAFT_WORK_DIRECTORY "/fork"

/* The position at which the primary's history leaves a timeline. */
typedef struct Fork
{
	int64 timeline;
	XLogRecPtr position;
} Fork;

/* The next start can have a later version, and would remove the wrong WAL. */
StaticAssertDecl(sizeof(Fork) == 16 && offsetof(Fork, position) == 8, "another layout needs another FORK_FILE");

/* Whether this is a delayed standby.  On other servers, settings.c overrides the setting. */
bool
pgraft_delay_is_used(void)
{
	return recovery_min_apply_delay > 0;
}

/* ---------- worker ---------- */

static bool
replay_waits(void)
{
	for (uint32 i = 0; i < ProcGlobal->allProcCount; i++)
		if (PGRAFT_WAIT_EVENT(&ProcGlobal->allProcs[i]) == WAIT_EVENT_RECOVERY_APPLY_DELAY)
			return true;
	return GetRecoveryPauseState() == RECOVERY_PAUSED;
}

/*
 * Reports whether the delay is the only reason why this server receives no WAL.  Replay
 * does not wait between two commits, so the flag stays set until the WAL receiver runs.
 */
void
pgraft_delay_report(void)
{
	PgraftFailover *failover = pgraft_failover();

	failover->delayed = pgraft_delay_is_used() && failover->role == PGRAFT_SERVER_STANDBY && !WalRcvRunning() &&
						(failover->delayed || replay_waits());
}

static int
read_page(XLogReaderState *reader, XLogRecPtr page, int length, XLogRecPtr record, char *buffer)
{
	const Fork *fork = reader->private_data;
	char path[MAXPGPATH];
	XLogSegNo segment;
	int file;
	ssize_t found;

	XLByteToSeg(page, segment, wal_segment_size);
	XLogFilePath(path, (TimeLineID) fork->timeline, segment, wal_segment_size);
	file = BasicOpenFile(path, O_RDONLY | PG_BINARY);
	if (file < 0)
		return -1;
	found = pg_pread(file, buffer, XLOG_BLCKSZ, XLogSegmentOffset(page, wal_segment_size));
	(void) close(file);
	return found == XLOG_BLCKSZ ? XLOG_BLCKSZ : -1;
}

/* After a restart, only the files show how much WAL was received. */
static bool
has_record_at(Fork *fork)
{
	XLogReaderState *reader = XLogReaderAllocate(wal_segment_size, NULL, XL_ROUTINE(.page_read = read_page), fork);
	char *error;
	bool found;

	if (reader == NULL)
		return false;
	XLogBeginRead(reader, fork->position);
	found = XLogReadRecord(reader, &error) != NULL;
	XLogReaderFree(reader);
	return found;
}

/* If the file is lost in a crash, the server writes it again, and restarts once more. */
static bool
record_fork(const Fork *fork)
{
	return pgraft_work_directory_write(FORK_FILE, fork, sizeof(*fork),
									   "This server will need a rewind, and loses its delay then.");
}

/* Whether this server has WAL that the primary lacks, and has not replayed it yet. */
bool
pgraft_delay_needs_restart(void)
{
	static Fork checked = {0, InvalidXLogRecPtr};
	static bool recorded = false;
	const PgraftFailover *failover = pgraft_failover();
	Fork fork = {PGRAFT_READ(failover->fork_timeline), InvalidXLogRecPtr};
	TimeLineID timeline;
	XLogRecPtr replayed = GetXLogReplayRecPtr(&timeline);

	pg_read_barrier();
	fork.position = (XLogRecPtr) PGRAFT_READ(failover->fork_position);
	pg_read_barrier();
	/* The WAL of a former primary is in its data files, also before it is replayed. */
	if (!failover->delayed || failover->own_wal != 0 || fork.timeline != PGRAFT_READ(failover->fork_timeline) ||
		fork.timeline != timeline || replayed > fork.position)
	{
		/* The engine may have learned since that this WAL must be kept. */
		if (recorded && (unlink(FORK_FILE) == 0 || errno == ENOENT))
		{
			recorded = false;
			checked.timeline = 0;
		}
		return false;
	}
	if (fork.timeline != checked.timeline || fork.position != checked.position)
	{
		checked = fork;
		recorded = has_record_at(&fork) && record_fork(&fork);
	}
	return recorded;
}

/* ---------- start ---------- */

/*
 * Whether the data is still before the fork.  Since the server has recorded the fork, it
 * can have replayed more, or its files can have been replaced.
 */
static bool
is_before(const Fork *fork)
{
	bool valid;
	ControlFileData *control = get_controlfile(DataDir, &valid);
	bool before = valid && control->minRecoveryPointTLI == fork->timeline &&
				  (control->state == DB_SHUTDOWNED_IN_RECOVERY || control->state == DB_IN_ARCHIVE_RECOVERY) &&
				  control->minRecoveryPoint <= fork->position && control->checkPoint < fork->position;

	pfree(control);
	return before;
}

/* Removes the files of the timeline that begin at the fork or later. */
static bool
remove_later_files(const Fork *fork)
{
	DIR *directory = AllocateDir(XLOGDIR);
	struct dirent *file;
	bool removed = directory != NULL;

	while (removed && (file = ReadDirExtended(directory, XLOGDIR, WARNING)) != NULL)
	{
		TimeLineID timeline;
		XLogSegNo segment;
		char path[MAXPGPATH];

		if (!IsXLogFileName(file->d_name))
			continue;
		XLogFromFileName(file->d_name, &timeline, &segment, wal_segment_size);
		XLogFilePath(path, timeline, segment, wal_segment_size);
		if (timeline == fork->timeline && segment * wal_segment_size >= fork->position)
			removed = durable_unlink(path, WARNING) == 0;
	}
	FreeDir(directory);
	return removed;
}

/* Overwrites the rest of the file that contains the fork with zeros. */
static bool
clear_rest_of_file(const Fork *fork)
{
	int offset = (int) XLogSegmentOffset(fork->position, wal_segment_size);
	int length = wal_segment_size - offset;
	char path[MAXPGPATH];
	XLogSegNo segment;
	char *zeros;
	int file;
	bool cleared;

	if (offset == 0)
		return true;
	XLByteToSeg(fork->position, segment, wal_segment_size);
	XLogFilePath(path, (TimeLineID) fork->timeline, segment, wal_segment_size);
	zeros = palloc0(length);
	file = BasicOpenFile(path, O_WRONLY | PG_BINARY);
	cleared = file >= 0 && pg_pwrite(file, zeros, length, offset) == length && pg_fsync(file) == 0;
	if (!cleared)
		ereport(WARNING, (errcode_for_file_access(), errmsg("could not write file \"%s\": %m", path)));
	if (file >= 0)
		(void) close(file);
	pfree(zeros);
	return cleared;
}

/* Removes the WAL after a recorded fork.  Called before recovery begins. */
void
pgraft_delay_start(void)
{
	Fork fork;
	ssize_t length = pgraft_file_read(FORK_FILE, &fork, sizeof(fork));

	if (length < 0)
		return;
	if (length == sizeof(fork) && is_before(&fork) && remove_later_files(&fork) && clear_rest_of_file(&fork))
		ereport(LOG, (errmsg("removed WAL of timeline %u after %X/%X, which the primary does not have",
							 (TimeLineID) fork.timeline, LSN_FORMAT_ARGS(fork.position)),
					  errdetail("This server has not replayed it, and keeps its delay.")));
	(void) durable_unlink(FORK_FILE, WARNING);
}
