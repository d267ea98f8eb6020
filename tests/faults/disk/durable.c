/*-------------------------------------------------------------------------
 *
 * durable.c
 *	  Keeps a copy of the synced data.
 *
 * SIGKILL does not reveal a missing fsync, because the kernel keeps written
 * data. POWERCUT_DISK contains the state of POWERCUT_DIR that would survive a
 * power failure:
 *
 *	  files/FILE	  content of a file at its last fsync
 *	  tree/PATH		  a symbolic link to FILE for each durable name, and the
 *					  directories; for DIR.pgraft, tree.pgraft/PATH
 *
 * The state is kept while POWERCUT_DISK/files exists. A program that runs with
 * POWERCUT_KEEP_ALL adds all files that exist, as if they were synced. So a test
 * can start at any time, also while the server is running.
 *
 * FILE is the inode number and birth time, because inode numbers are reused.
 * If two names refer to the same file, a rename was interrupted, and the newer
 * name is valid, unless files/FILE.linked marks a file with hard links. A symbolic
 * link is kept with "link:" before its target.
 *
 * As on ext4 and xfs, fsync of a file makes its content and its name durable.
 * fsync of a directory makes its list of names durable, so a rename without it
 * can be undone. To simulate a power failure, a test kills the server, restores
 * this state, and starts the server again.
 *
 * Not simulated: a directory that replaces another one of the same name.
 *
 * Locks serialize the changes of all processes and threads, so that an older copy
 * never replaces a newer one. The kernel releases them when a process is killed.
 *
 *-------------------------------------------------------------------------
 */
#include "disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/*
 * PostgreSQL syncs a WAL segment of this size for each commit, so only the changed
 * part is written. If the process is killed meanwhile, a part of the new data is
 * durable, as on a real disk. Smaller files, such as Ratis' log, change at once.
 */
#define WAL_SEGMENT_SIZE (16 << 20)

#define BLOCK_SIZE (32 << 10)

static void
lock_file(int fd)
{
	while (flock(fd, LOCK_EX) != 0)
	{
		if (errno != EINTR)
			fail("flock", "");
	}
}

/* Returns a descriptor that holds the lock until it is closed. */
static int
lock_state(void)
{
	char path[PATH_MAX];
	int lock;

	format(path, "%s/files", getenv("POWERCUT_DISK"));
	lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (lock < 0)
		fail("open", path);
	lock_file(lock);
	return lock;
}

static bool
is_state_kept(void)
{
	char path[PATH_MAX];

	if (getenv("POWERCUT_DISK") == NULL)
		return false;
	format(path, "%s/files", getenv("POWERCUT_DISK"));
	return access(path, F_OK) == 0;
}

static void
make_directory(const char *path)
{
	if (mkdir(path, 0777) != 0 && errno != EEXIST)
		fail("mkdir", path);
}

/* Create the parent directories of a path below tree/. */
static void
make_parents(const char *path)
{
	char parent[PATH_MAX];
	char *slash;

	format(parent, "%s", path);
	for (slash = strchr(parent + strlen(getenv("POWERCUT_DISK")) + 1, '/'); slash != NULL;
		 slash = strchr(slash + 1, '/'))
	{
		*slash = '\0';
		make_directory(parent);
		*slash = '/';
	}
}

/*
 * Copy the content of an open file. A file that changes in place has its own lock,
 * because the comparison takes some milliseconds.
 */
static void
keep_content(int fd, const file_id id, bool in_place)
{
	char kept[PATH_MAX];
	char fresh[PATH_MAX];
	char block[BLOCK_SIZE];
	char before[BLOCK_SIZE];
	off_t offset = 0;
	ssize_t length;
	char source[64];
	int in;
	int out;

	/* the descriptor may be write-only */
	snprintf(source, sizeof(source), "/proc/self/fd/%d", fd);
	format(kept, "%s/files/%s", getenv("POWERCUT_DISK"), id);
	format(fresh, "%s%s", kept, in_place ? "" : ".new");
	in = open(source, O_RDONLY | O_CLOEXEC);
	if (in < 0)
		fail("open", source);
	out = open(fresh, O_RDWR | O_CREAT | (in_place ? 0 : O_TRUNC) | O_CLOEXEC, 0666);
	if (out < 0)
		fail("open", fresh);
	if (in_place)
		lock_file(out);
	while ((length = pread(in, block, sizeof(block), offset)) > 0)
	{
		bool same =
			pread(out, before, (size_t) length, offset) == length && memcmp(block, before, (size_t) length) == 0;

		if (!same && pwrite(out, block, (size_t) length, offset) != length)
			fail("write", fresh);
		offset += length;
	}
	if (length < 0)
		fail("read", source);
	if (ftruncate(out, offset) != 0)
		fail("truncate", fresh);
	close(in);
	close(out);
	if (!in_place && rename(fresh, kept) != 0)
		fail("rename", fresh);
}

/*
 * Make the name of a file durable. The process may be killed at any point, so
 * the old or the new name must always exist.
 */
static void
keep_link(const char *relative, const char *target)
{
	char name[PATH_MAX];
	char fresh[PATH_MAX];
	char before[PATH_MAX];
	ssize_t length;

	format(name, "%s/tree%s", getenv("POWERCUT_DISK"), relative);
	length = readlink(name, before, sizeof(before));
	if (length == (ssize_t) strlen(target) && memcmp(before, target, strlen(target)) == 0)
		return;
	format(fresh, "%s/name.new", getenv("POWERCUT_DISK"));
	make_parents(name);
	if (unlink(fresh) != 0 && errno != ENOENT)
		fail("unlink", fresh);
	if (symlink(target, fresh) != 0)
		fail("symlink", fresh);
	if (rename(fresh, name) != 0)
		fail("rename", name);
}

static void
keep_name(const char *relative, const file_id id, nlink_t names)
{
	char path[PATH_MAX];

	if (names > 1)
	{
		format(path, "%s/files/%s.linked", getenv("POWERCUT_DISK"), id);
		make_directory(path);
	}
	format(path, "%s/files/%s", getenv("POWERCUT_DISK"), id);
	keep_link(relative, path);
}

static void
keep_symbolic_link(const char *relative, const char *path)
{
	char target[PATH_MAX] = "link:";
	size_t prefix = strlen(target);

	if (readlink(path, target + prefix, sizeof(target) - prefix - 1) > 0)
		keep_link(relative, target);
}

static void
remove_all(const char *path)
{
	DIR *directory;
	struct dirent *entry;
	char child[PATH_MAX];

	if (unlink(path) == 0)
		return;
	directory = opendir(path);
	if (directory == NULL)
		fail("opendir", path);
	while ((entry = readdir(directory)) != NULL)
	{
		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
			continue;
		format(child, "%s/%s", path, entry->d_name);
		remove_all(child);
	}
	closedir(directory);
	if (rmdir(path) != 0)
		fail("rmdir", path);
}

/* Remove the durable names that no longer exist in a directory. */
static void
remove_stale(const char *real, const char *durable)
{
	DIR *directory = opendir(durable);
	struct dirent *entry;
	struct stat status;
	char path[PATH_MAX];

	if (directory == NULL)
		fail("opendir", durable);
	while ((entry = readdir(directory)) != NULL)
	{
		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
			continue;
		format(path, "%s/%s", real, entry->d_name);
		if (lstat(path, &status) != 0)
		{
			format(path, "%s/%s", durable, entry->d_name);
			remove_all(path);
		}
	}
	closedir(directory);
}

/*
 * Make the names in a directory durable; relative is "" for POWERCUT_DIR
 * itself.
 */
static void
mirror(const char *relative)
{
	char real[PATH_MAX];
	char durable[PATH_MAX];
	char path[PATH_MAX];
	char child[PATH_MAX];
	DIR *directory;
	struct dirent *entry;
	struct stat status;
	file_id id;

	format(real, "%s%s", getenv("POWERCUT_DIR"), relative);
	format(durable, "%s/tree%s", getenv("POWERCUT_DISK"), relative);
	directory = opendir(real);
	if (directory == NULL && errno == ENOENT)
		return; /* removed meanwhile */
	if (directory == NULL)
		fail("opendir", real);
	make_parents(durable);
	make_directory(durable);
	while ((entry = readdir(directory)) != NULL)
	{
		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
			continue;
		format(path, "%s/%s", real, entry->d_name);
		format(child, "%s/%s", relative, entry->d_name);
		if (lstat(path, &status) != 0)
			continue; /* removed meanwhile */
		/* a file that was never synced is empty after a power failure */
		if (S_ISREG(status.st_mode) && identify(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, id))
			keep_name(child, id, status.st_nlink);
		else if (S_ISLNK(status.st_mode))
			keep_symbolic_link(child, path);
		else if (S_ISDIR(status.st_mode))
		{
			format(path, "%s/tree%s", getenv("POWERCUT_DISK"), child);
			if (lstat(path, &status) != 0)
				mirror(child); /* new, or renamed */
		}
	}
	closedir(directory);
	remove_stale(real, durable);
}

void
record(int fd)
{
	char path[PATH_MAX];
	struct stat status;
	file_id id;
	file_id named;
	int saved = errno;

	if (is_state_kept() && path_of(fd, path) && !is_lost(fd, false) && fstat(fd, &status) == 0)
	{
		bool is_file = identify(fd, "", AT_EMPTY_PATH, id);
		bool in_place = status.st_size >= WAL_SEGMENT_SIZE;
		int lock;

		if (is_file && in_place)
			keep_content(fd, id, true);
		lock = lock_state();
		if (is_file && !in_place)
			keep_content(fd, id, false);
		/* get the path again, because the file may have been renamed meanwhile */
		if (path_of(fd, path))
		{
			const char *relative = path + strlen(getenv("POWERCUT_DIR"));

			if (S_ISDIR(status.st_mode))
				mirror(relative);
			/* a deleted file has no name */
			else if (is_file && identify(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, named) && strcmp(named, id) == 0)
				keep_name(relative, id, status.st_nlink);
		}
		close(lock);
	}
	errno = saved;
}

static int
keep_entry(const char *path, const struct stat *status, int type, struct FTW *position)
{
	int fd;

	(void) status;
	(void) position;
	if (type != FTW_F && type != FTW_DP)
		return 0;
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 && errno == ENOENT)
		return 0; /* removed meanwhile */
	if (fd < 0)
		fail("open", path);
	record(fd);
	close(fd);
	return 0;
}

/*
 * Files come before their directory, which removes the names of files that were
 * deleted meanwhile.
 */
void
record_all(void)
{
	static const char *const suffixes[] = {"", ".pgraft"};
	char path[PATH_MAX];

	if (!is_state_kept())
		return;
	for (int i = 0; i < 2; i++)
	{
		format(path, "%s%s", getenv("POWERCUT_DIR"), suffixes[i]);
		if (nftw(path, keep_entry, 16, FTW_DEPTH | FTW_PHYS) != 0 && errno != ENOENT)
			fail("nftw", path);
	}
}

static void __attribute__((constructor))
keep_all(void)
{
	if (getenv("POWERCUT_KEEP_ALL") != NULL)
		record_all();
}
