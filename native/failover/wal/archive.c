/*
 * archive.c
 *	  WAL archiving continues on the next primary.
 *
 * Only a primary archives WAL.  If it fails, some of its files may be missing in the
 * archive.  PostgreSQL marks the copies of these files on the standbys as archived, so
 * the next primary would not archive them, and a recovery from the archive would end
 * there.
 *
 * So the primary reports which WAL it has not archived yet.  The standbys keep this
 * WAL, and the one that is promoted archives it.  It can archive a file again that the
 * last primary has just archived.  PostgreSQL does this too, after a crash.
 *
 * Threads: the worker's main thread.  Locks: none.
 */
#include "prelude.h"

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogarchive.h"
#include "access/xlogrecovery.h"
#include "storage/fd.h"
#include "utils/memutils.h"

#include "failover/wal/archive.h"
#include "shmem/shared.h"

#define MEGABYTE (1024 * 1024)

/* The archiver repeats a failed attempt after a second, and often succeeds then. */
#define FAILURE_NS (5 * PGRAFT_NS_PER_S)

/* A file that takes longer than this is stuck. */
#define STUCK_NS (300 * PGRAFT_NS_PER_S)

/* ---------- primary ---------- */

/* Whether the archiver has not finished a file of this server's history. */
static bool
is_ready(XLogSegNo segment, List *history)
{
	XLogRecPtr last_byte = (segment + 1) * wal_segment_size - 1;
	char name[MAXFNAMELEN];

	XLogFileName(name, tliOfPointInHistory(last_byte, history), segment, wal_segment_size);
	return XLogArchiveIsReady(name);
}

/* The statistics without a copy of those of all tables, which each transaction can have. */
static const PgStat_ArchiverStats *
archiver_statistics(void)
{
	int consistency = pgstat_fetch_consistency;
	const PgStat_ArchiverStats *statistics;

	pgstat_fetch_consistency = PGSTAT_FETCH_CONSISTENCY_NONE;
	statistics = pgstat_fetch_stat_archiver();
	pgstat_fetch_consistency = consistency;
	return statistics;
}

/* Whether the archiver makes no progress, because its command fails or hangs. */
static bool
has_failed(bool waiting)
{
	static PgStat_Counter archived = 0;
	static int64 progress_ns = 0;
	static int64 success_ns = 0;
	int64 now = pgraft_boottime();
	const PgStat_ArchiverStats *statistics = archiver_statistics();
	bool failed = XLogArchivingActive() && statistics->last_failed_timestamp > statistics->last_archived_timestamp &&
				  XLogArchiveIsReady(statistics->last_failed_wal);

	if (!failed)
		success_ns = now;
	if (!waiting || progress_ns == 0 || statistics->archived_count != archived)
		progress_ns = now;
	archived = statistics->archived_count;
	return now - success_ns > FAILURE_NS || now - progress_ns > STUCK_NS;
}

/* Finds the start of the WAL that this primary has not archived, and whether the archiver works. */
void
pgraft_archive_check(int64 unused)
{
	static List *history = NIL;
	static XLogSegNo segment = 0;
	PgraftFailover *failover = pgraft_failover();
	XLogSegNo current;

	/* PostgreSQL marks a complete file before this position moves to the next one. */
	XLByteToSeg(GetFlushRecPtr(NULL), current, wal_segment_size);
	if (history == NIL)
	{
		MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);

		history = readTimeLineHistory(GetWALInsertionTimeLine());
		MemoryContextSwitchTo(context);
	}
	segment = Max(segment, (XLogSegNo) failover->oldest_wal / wal_segment_size);
	while (segment < current && !(XLogArchivingActive() && is_ready(segment, history)))
		segment++;
	failover->unarchived_wal = (int64) (segment * wal_segment_size);
	failover->archiving_failed = has_failed(segment < current);
}

/* ---------- standbys ---------- */

/*
 * Returns the position from which a standby keeps WAL for the archive; 0 if it is not
 * known yet.  If archiving has failed for long, this must not invalidate the slots of
 * the members.
 */
XLogRecPtr
pgraft_archive_kept_wal(void)
{
	XLogRecPtr unarchived = (XLogRecPtr) pgraft_failover()->primary_unarchived;
	uint64 limit = (uint64) max_slot_wal_keep_size_mb * MEGABYTE / 2;

	if (unarchived != InvalidXLogRecPtr && max_slot_wal_keep_size_mb >= 0 &&
		GetXLogReplayRecPtr(NULL) > unarchived + limit)
		return PG_UINT64_MAX;
	return unarchived;
}

/* ---------- promotion ---------- */

static void
archive_again(const char *name)
{
	XLogArchiveCleanup(name);
	XLogArchiveNotify(name);
}

/*
 * Makes the archiver process the files of this server's history from a position on.
 *
 * The last file of each timeline is incomplete.  PostgreSQL would archive it, too.  If
 * another server has archived a file with this name and other content, the archiver
 * would repeat its attempt for ever.  The next timeline starts with a copy of the file,
 * so the archive does not need it.
 */
static void
mark_segments(List *history, XLogRecPtr unarchived, XLogRecPtr end)
{
	DIR *directory = AllocateDir(XLOGDIR);
	struct dirent *file;

	while ((file = ReadDirExtended(directory, XLOGDIR, LOG)) != NULL)
	{
		TimeLineID timeline;
		XLogSegNo segment;
		XLogRecPtr segment_end;

		if (!IsXLogFileName(file->d_name))
			continue;
		XLogFromFileName(file->d_name, &timeline, &segment, wal_segment_size);
		segment_end = (segment + 1) * wal_segment_size;
		/* PostgreSQL creates files for later WAL in advance. */
		if (segment_end - wal_segment_size >= end)
			continue;
		if (segment_end > end || timeline != tliOfPointInHistory(segment_end - 1, history))
			XLogArchiveForceDone(file->d_name);
		else if (segment_end > unarchived)
			archive_again(file->d_name);
	}
	FreeDir(directory);
}

/*
 * A recovery from the archive looks for the latest timeline, and stops at the first
 * number without a history file.  So the archive also needs the files of the numbers
 * that were skipped; see timeline.c.
 *
 * It also lacks the last timeline of a server that was restored without archiving.  This
 * file has no status yet.
 *
 * Another server can have archived a file for a skipped number, for example a restored copy
 * of the database.  The content differs, so the archiver could repeat its attempt for ever.
 */
static void
mark_histories(List *history, XLogRecPtr unarchived, int64 epoch)
{
	TimeLineID last_timeline = ((TimeLineHistoryEntry *) linitial(history))->tli;
	TimeLineID archived = 1;
	char last[MAXFNAMELEN];
	ListCell *cell;

	foreach(cell, history)
	{
		TimeLineHistoryEntry *entry = lfirst(cell);

		if (entry->begin < unarchived)
			archived = Max(archived, entry->tli);
	}
	/* The latest entry is the first one. */
	TLHistoryFileName(last, last_timeline);
	if (last_timeline > 1 && !XLogArchiveIsReadyOrDone(last))
		XLogArchiveNotify(last);
	for (TimeLineID timeline = archived + 1; timeline < epoch; timeline++)
	{
		char name[MAXFNAMELEN];

		TLHistoryFileName(name, timeline);
		if (timeline > last_timeline && timeline <= pgraft_failover()->archived_timeline)
			XLogArchiveForceDone(name);
		else if (existsTimeLineHistory(timeline))
			archive_again(name);
	}
}

/*
 * Prepares this server to archive what the last primary has not archived.  Called
 * before the promotion, when there is a history file for each earlier epoch.
 */
void
pgraft_archive_take_over(int64 epoch)
{
	const PgraftFailover *failover = pgraft_failover();
	XLogRecPtr unarchived = (XLogRecPtr) failover->primary_unarchived;
	XLogRecPtr oldest = (XLogRecPtr) failover->oldest_wal;
	TimeLineID replayed;
	XLogRecPtr end = GetXLogReplayRecPtr(&replayed);
	List *history = readTimeLineHistory(replayed);

	if (!XLogArchivingActive())
		return;
	/* This server has archived its WAL itself, so PostgreSQL knows what is missing. */
	if (failover->own_wal != 0 || XLogArchivingAlways())
		unarchived = end;
	else if (unarchived == InvalidXLogRecPtr)
		unarchived = oldest;
	else if (unarchived < oldest)
		ereport(WARNING, (errmsg("the WAL archive may be incomplete"),
						  errdetail("The last primary had not reported the WAL from %X/%X to %X/%X as archived, and "
									"this server does not have it.",
									LSN_FORMAT_ARGS(unarchived), LSN_FORMAT_ARGS(oldest)),
						  errhint("Take a base backup now.")));
	mark_segments(history, unarchived, end);
	mark_histories(history, unarchived, epoch);
	/* After a power failure, the files must not count as archived again. */
	fsync_fname(XLOGDIR "/archive_status", true);
}
