/*
 * data_directory.c
 *	  Preparation of the engine's data directory before the engine starts.
 *
 * It creates the directory and checks its permissions and free disk space.
 *
 * Threads: the worker's main thread, before the JVM exists.  Locks: none.
 */
#include "prelude.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "mb/pg_wchar.h"

#include "guc.h"
#include "worker/data_directory.h"
#include "worker/disk_reserve.h"

/* Approximate size of the temporary files at a start of the JVM. */
#define PROBE_BYTES (1024 * 1024)

static bool
is_full(int error)
{
	return error == ENOSPC || error == EDQUOT;
}

static const char *
explain_disk_error(const char *directory, int error)
{
	if (is_full(error))
		return psprintf("the file system of directory \"%s\" is full: %s. Free some disk space. The node restarts "
						"automatically. No acknowledged write is lost.",
						directory, strerror(error));
	return psprintf(
		"the disk of directory \"%s\" fails: %s. Check the kernel log for disk errors. The node restarts automatically "
		"when the disk works again. If the disk is broken, replace the node with pgraft join --replace or "
		"pgraft_replace_node().",
		directory, strerror(error));
}

/*
 * Returns NULL, or the reason why the directory cannot be used. The rules for
 * owner and permissions are those of PostgreSQL's data directory.
 */
static const char *
make_directory(const char *path)
{
	struct stat status;

	if (mkdir(path, S_IRWXU) != 0 && errno != EEXIST)
	{
		if (errno == EIO || is_full(errno))
			return explain_disk_error(path, errno);
		return psprintf("could not create directory \"%s\": %s", path, strerror(errno));
	}
	if (stat(path, &status) != 0)
		return psprintf("could not access directory \"%s\": %s", path, strerror(errno));
	if (!S_ISDIR(status.st_mode))
		return psprintf("\"%s\" is not a directory. Remove the file, or set pgraft.data_dir to another directory.",
						path);
	if (status.st_uid != geteuid())
		return psprintf("directory \"%s\" has wrong ownership. It must belong to the user that runs the server.", path);
	if ((status.st_mode & (S_IWGRP | S_IRWXO)) != 0)
		return psprintf(
			"directory \"%s\" has invalid permissions. Permissions should be u=rwx (0700) or u=rwx,g=rx (0750).", path);
	if (access(path, R_OK | W_OK | X_OK) != 0)
		return psprintf("could not access directory \"%s\": %s", path, strerror(errno));
	return NULL;
}

/*
 * Returns 0, or the error with which files cannot be written. The JVM needs disk
 * space for temporary files, and its own error messages would not show the
 * cause.
 */
static int
probe_disk(const char *directory)
{
	char *path = psprintf("%s/tmp/probe", directory);
	char block[8192] = {0};
	int error = 0;
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, S_IRUSR | S_IWUSR);

	if (fd < 0)
		error = errno;
	for (int written = 0; error == 0 && written < PROBE_BYTES; written += sizeof(block))
	{
		errno = 0;
		if (write(fd, block, sizeof(block)) != sizeof(block))
			error = errno == 0 ? ENOSPC : errno;
	}
	if (fd >= 0)
	{
		(void) close(fd);
		(void) unlink(path);
	}
	return error;
}

static void
remove_directory(const char *directory)
{
	struct stat status;

	if (stat(directory, &status) == 0 && S_ISDIR(status.st_mode))
		(void) rmtree(directory, false);
}

/*
 * Removes incomplete copies of the store from an earlier run. The engine also
 * does this when it starts, but the copies could fill the disk, and then it
 * cannot start.
 */
static void
remove_unfinished_copies(const char *directory)
{
	char *raft = psprintf("%s/raft", directory);
	DIR *groups = opendir(raft);
	struct dirent *group;

	remove_directory(psprintf("%s/snapshot", directory));
	remove_directory(psprintf("%s/staging", directory));
	remove_directory(psprintf("%s/store/incoming", directory));
	if (groups == NULL)
		return;
	while ((group = readdir(groups)) != NULL)
	{
		if (group->d_name[0] != '.')
			remove_directory(psprintf("%s/%s/tmp", raft, group->d_name));
	}
	(void) closedir(groups);
}

const char *
pgraft_data_directory_prepare(void)
{
	const char *directory = pgraft_data_directory();
	const char *reason;
	int error;

	/* The engine handles file names as UTF-8 text. */
	if (!pg_verify_mbstr(PG_UTF8, directory, strlen(directory), true) ||
		!pg_verify_mbstr(PG_UTF8, DataDir, strlen(DataDir), true))
		return "the path of the data directory or of pgraft.data_dir is not valid UTF-8. Rename the directory.";
	reason = make_directory(directory);
	if (reason == NULL)
		reason = make_directory(psprintf("%s/tmp", directory));
	if (reason != NULL)
		return reason;
	error = probe_disk(directory);
	if (is_full(error))
	{
		remove_unfinished_copies(directory);
		error = probe_disk(directory);
	}
	if (is_full(error) && pgraft_disk_reserve_release())
		error = probe_disk(directory);
	return error == 0 ? NULL : explain_disk_error(directory, error);
}
