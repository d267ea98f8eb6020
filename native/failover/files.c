/*
 * files.c
 *	  Finds out whether the files of this server are still there.
 *
 * After somebody has deleted the data directory, or its disk is gone, PostgreSQL
 * continues to stream and to confirm WAL for up to a minute, because its processes
 * keep their open files.  Such a server must not count for commits, and must not be
 * promoted.
 *
 * Threads: the worker's main thread.  Locks: none.
 */
#include "prelude.h"

#include <sys/stat.h>
#include <unistd.h>

#include "access/xlog.h"
#include "common/relpath.h"
#include "storage/fd.h"

#include "failover/files.h"
#include "shmem/shared.h"

#define CHECK_INTERVAL_NS (200 * PGRAFT_NS_PER_MS)

/* Every server has them.  A deletion of the data directory takes some time, and begins with any of them. */
static const char *const essential[] = {"PG_VERSION",
										"base",
										"global/pg_control",
										"global/pg_filenode.map",
										"pg_logical/mappings",
										"pg_multixact/members",
										"pg_multixact/offsets",
										"pg_notify",
										"pg_replslot",
										"pg_subtrans",
										"pg_tblspc",
										"pg_twophase",
										"pg_wal/archive_status",
										"pg_xact"};

/* Other errors do not show that the file is missing. */
static bool
find(const char *path, struct stat *status)
{
	memset(status, 0, sizeof(*status));
	return stat(path, status) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

static bool
exists(const char *path)
{
	struct stat status;

	return find(path, &status);
}

/* Whether the path of the data directory still leads to the files of this server. */
static bool
is_own_directory(void)
{
	struct stat named;
	struct stat working;

	return find(DataDir, &named) && (named.st_ino == 0 || stat(".", &working) != 0 ||
									 (named.st_dev == working.st_dev && named.st_ino == working.st_ino));
}

/* Finds a tablespace whose directory is missing. */
static bool
find_tablespace_without_directory(char *path, Size size)
{
	DIR *directory = AllocateDir("pg_tblspc");
	struct dirent *link;
	bool found = false;

	while (!found && directory != NULL && (link = ReadDirExtended(directory, "pg_tblspc", LOG)) != NULL)
	{
		if (strspn(link->d_name, "0123456789") != strlen(link->d_name))
			continue;
		snprintf(path, size, "pg_tblspc/%s/%s", link->d_name, TABLESPACE_VERSION_DIRECTORY);
		found = !exists(path);
	}
	if (directory != NULL)
		FreeDir(directory);
	return found;
}

/*
 * Finds a tablespace whose disk is missing.  DROP TABLESPACE removes the directory
 * first, and then the link.  So while a standby replays WAL, only the second check in a
 * row shows that the disk is missing.
 */
static bool
find_missing_tablespace(bool working, char *path, Size size)
{
	static char last[MAXPGPATH] = "";
	bool found = find_tablespace_without_directory(path, size);
	bool repeated = found && strcmp(path, last) == 0;

	strlcpy(last, found ? path : "", sizeof(last));
	return found && (repeated || !working);
}

static void
find_missing(bool working, char *path, Size size)
{
	path[0] = '\0';
	if (!is_own_directory())
	{
		strlcpy(path, DataDir, size);
		return;
	}
	for (int i = 0; i < (int) lengthof(essential); i++)
		if (!exists(essential[i]))
		{
			strlcpy(path, essential[i], size);
			return;
		}
	/* A primary can still use its other tablespaces. */
	if (!RecoveryInProgress() || !find_missing_tablespace(working, path, size))
		path[0] = '\0';
}

/*
 * Looks for missing files, and reports one of them to the engine.  Returns true if none is
 * missing.  "working" is true while the server writes or replays WAL.
 */
bool
pgraft_files_are_complete(bool working)
{
	static int64 due = 0;
	PgraftFailover *failover = pgraft_failover();
	char missing[sizeof(failover->missing_file)];

	/* During an election, each report must be up to date. */
	if (working && pgraft_boottime() < due)
		return failover->missing_file[0] == '\0';
	due = pgraft_boottime() + CHECK_INTERVAL_NS;
	find_missing(working, missing, sizeof(missing));
	if (strcmp(missing, failover->missing_file) != 0)
	{
		if (missing[0] != '\0')
			ereport(
				WARNING,
				(errcode(ERRCODE_UNDEFINED_FILE), errmsg("file or directory \"%s\" of this server is missing", missing),
				 errdetail("Until it is back, this server does not count for commits, and cannot become the primary."),
				 errhint("Check whether a disk is not mounted. If the data is lost, stop this server, create an empty "
						 "data directory with initdb, and start it again.")));
		strlcpy(failover->missing_file, missing, sizeof(failover->missing_file));
	}
	return missing[0] == '\0';
}
