/*
 * spare_segments.c
 *	  A promotion does not wait for the removal of unused WAL files.
 *
 * A standby keeps up to max_wal_size of old files under the names of future segments.  They
 * belong to the old timeline, so a promotion removes them, each with an fsync, while clients
 * wait.  A rename without an fsync takes microseconds.  So the files get names that PostgreSQL
 * ignores, and deletes after a crash.  The worker removes them when clients work again.
 *
 * Threads: the startup process, then the worker's main thread.  Locks: spinlocks.
 */
#include "prelude.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "replication/walreceiver.h"
#include "storage/fd.h"

#include "failover/wal/spare_segments.h"

#define PREFIX "xlogtemp.spare."

/* PostgreSQL uses so many for the new timeline; see its RemoveNonParentXlogFiles(). */
#define RECYCLED 10

/* Called at the end of recovery, when the promotion is certain.  After an error, PostgreSQL removes the file. */
void
pgraft_spare_segments_set_aside(void)
{
	TimeLineID replayed;
	XLogRecPtr end = GetXLogReplayRecPtr(&replayed);
	XLogSegNo last_kept = Max(end, GetWalRcvFlushRecPtr(NULL, NULL)) / wal_segment_size + RECYCLED;
	DIR *directory = AllocateDir(XLOGDIR);
	struct dirent *file;

	while ((file = ReadDirExtended(directory, XLOGDIR, LOG)) != NULL)
	{
		TimeLineID timeline;
		XLogSegNo segment;

		if (!IsXLogFileName(file->d_name))
			continue;
		XLogFromFileName(file->d_name, &timeline, &segment, wal_segment_size);
		if (timeline <= replayed && segment > last_kept)
			(void) rename(psprintf(XLOGDIR "/%s", file->d_name), psprintf(XLOGDIR "/" PREFIX "%s", file->d_name));
	}
	FreeDir(directory);
}

/* Called in each round in which the server works normally. */
void
pgraft_spare_segments_remove_one(void)
{
	/* A standby can have such files from before its restart, or from a rewind.  Its promotion adds others. */
	static bool finished[2] = {false, false};
	bool standby = RecoveryInProgress();
	bool removed = false;
	DIR *directory;
	struct dirent *file;

	if (finished[standby])
		return;
	directory = AllocateDir(XLOGDIR);
	while (!removed && (file = ReadDirExtended(directory, XLOGDIR, LOG)) != NULL)
	{
		if (strncmp(file->d_name, PREFIX, strlen(PREFIX)) != 0)
			continue;
		removed = unlink(psprintf(XLOGDIR "/%s", file->d_name)) == 0;
		if (!removed)
			ereport(LOG, (errcode_for_file_access(), errmsg("could not remove file \"%s\": %m", file->d_name)));
	}
	FreeDir(directory);
	finished[standby] = !removed;
}
