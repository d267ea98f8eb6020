/*
 * segment.c
 *	  A standby keeps its WAL of the segment in which a new timeline has forked.
 *
 * The WAL receiver writes this segment again for the new timeline, and recovery
 * prefers that file.  Without this, a standby that stops before the segment is
 * complete has lost WAL that it had confirmed.
 *
 * Threads: the WAL receiver.  Locks: none.
 */
#include "prelude.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "storage/fd.h"

#include "failover/wal/segment.h"
#include "shmem/shared.h"

/* The start of this timeline's first segment was copied up to this position. */
static TimeLineID copied_timeline = 0;
static XLogRecPtr copied_end = InvalidXLogRecPtr;

/* Starts the first segment of a timeline with the WAL that this server has. */
void
pgraft_segment_copy_start(TimeLineID timeline, XLogRecPtr start)
{
	static const char *const temporary = XLOGDIR "/xlogtemp.pgraft";
	char from[MAXPGPATH];
	char to[MAXPGPATH];
	TimeLineID replayed;
	XLogRecPtr end = GetXLogReplayRecPtr(&replayed);
	int length = (int) XLogSegmentOffset(end, wal_segment_size);
	XLogSegNo segment;
	char *buffer;
	int file;

	XLByteToSeg(start, segment, wal_segment_size);
	if (timeline <= replayed || length == 0 || !XLByteInSeg(end, segment, wal_segment_size))
		return;
	XLogFilePath(from, replayed, segment, wal_segment_size);
	XLogFilePath(to, timeline, segment, wal_segment_size);
	if (access(to, F_OK) == 0 || access(from, F_OK) != 0)
		return;

	buffer = palloc(length);
	file = BasicOpenFile(from, O_RDONLY | PG_BINARY);
	if (file < 0 || pg_pread(file, buffer, length, 0) != length)
		ereport(ERROR, (errcode_for_file_access(), errmsg("could not read file \"%s\": %m", from)));
	close(file);
	file = BasicOpenFile(temporary, O_WRONLY | O_CREAT | O_TRUNC | PG_BINARY);
	if (file < 0 || (errno = posix_fallocate(file, 0, wal_segment_size)) != 0 ||
		pg_pwrite(file, buffer, length, 0) != length || pg_fsync(file) != 0 || close(file) != 0)
		ereport(ERROR, (errcode_for_file_access(), errmsg("could not write file \"%s\": %m", temporary)));
	pfree(buffer);
	durable_rename(temporary, to, ERROR);
	copied_timeline = timeline;
	copied_end = end;
}

/*
 * PostgreSQL requests the current segment from its start.  During a failover,
 * clients would wait until this server has received WAL again that it already has.
 */
XLogRecPtr
pgraft_segment_first_missing(TimeLineID timeline, XLogRecPtr start)
{
	XLogRecPtr end = InvalidXLogRecPtr;

	if (timeline == copied_timeline)
		end = copied_end;
	else if (timeline == pgraft_failover()->ended_epoch)
		end = GetXLogReplayRecPtr(NULL);
	return start == end - XLogSegmentOffset(end, wal_segment_size) ? end : start;
}
