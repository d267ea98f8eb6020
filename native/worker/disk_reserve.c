/*
 * disk_reserve.c
 *	  Disk space that only the engine uses.
 *
 * The pgraft directory is often on the same file system as the data directory.  If that
 * is full, the engine could not record a vote either, and one full disk would take both.
 * So the worker keeps a file that occupies space.  The engine stops at the first write
 * that fails.  At its next start, the worker deletes the file, and the engine continues
 * with this space.  The file is created again when there is enough free space.
 *
 * PostgreSQL can take the space as well.  The file is smaller than a WAL segment, so a
 * server whose WAL has filled the disk cannot use it.
 *
 * Threads: the worker's main thread.  Locks: none.
 */
#include "prelude.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "guc.h"
#include "shmem/shared.h"
#include "worker/disk_reserve.h"

/* Enough for thousands of elections. */
#define RESERVE_BYTES (12 * 1024 * 1024)

/* The file is not created if it would take a large part of the free space. */
#define FREE_BYTES_MIN (INT64CONST(16) * RESERVE_BYTES)

#define CHECK_INTERVAL_NS (10 * PGRAFT_NS_PER_S)

static const char *
reserve_file(void)
{
	return psprintf("%s/reserve", pgraft_data_directory());
}

static bool
has_space(void)
{
	struct statvfs space;

	return statvfs(pgraft_data_directory(), &space) == 0 &&
		   (int64) space.f_bavail * (int64) space.f_frsize >= FREE_BYTES_MIN;
}

/* Creates the file if it is missing.  Called in each round. */
void
pgraft_disk_reserve_keep(void)
{
	static int64 due = 0;
	const char *path;
	struct stat status;
	int fd;

	if (pgraft_boottime() < due)
		return;
	due = pgraft_boottime() + CHECK_INTERVAL_NS;
	path = reserve_file();
	if ((stat(path, &status) == 0 && status.st_size == RESERVE_BYTES) || !has_space())
		return;
	fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR);
	if (fd < 0)
		return;
	if (posix_fallocate(fd, 0, RESERVE_BYTES) != 0)
		(void) unlink(path);
	(void) close(fd);
}

/* Makes the space available for the engine.  Returns false if there is none. */
bool
pgraft_disk_reserve_release(void)
{
	if (unlink(reserve_file()) != 0)
		return false;
	ereport(WARNING,
			(errcode(ERRCODE_DISK_FULL), errmsg("the file system of directory \"%s\" is full", pgraft_data_directory()),
			 errdetail("pgraft continues with the space that it has reserved."), errhint("Free some disk space.")));
	return true;
}
