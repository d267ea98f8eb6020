/*-------------------------------------------------------------------------
 *
 * fault.c
 *	  Decides which calls fail.
 *
 * A fault is active while the file POWERCUT_FAULT exists. It contains one line:
 *
 *	  ERROR CALLS BYTES PATH
 *
 *	  ERROR		ENOSPC, EIO, EROFS, KILL, STALL or SLOW
 *	  CALLS		any of w (write), t (truncate and allocate), s (fsync),
 *				c (create a file or directory), r (rename), o (open for writing)
 *	  BYTES		bytes that can still be written before calls fail; the last
 *				write may be shortened
 *	  PATH		only files whose path contains this text; "/" for all
 *
 * With KILL, BYTES is a number of calls. The process is killed before the next
 * call, and the fault ends.
 *
 * With STALL, calls wait until the fault ends or is replaced.
 *
 * With SLOW, BYTES is the time in milliseconds that each call takes.
 *
 * Each failed call adds a line to POWERCUT_FAULT.hits. After a failed fsync,
 * the file is never synced again. Linux behaves the same way: it discards the
 * data and reports success for the next fsync.
 *
 * A mutex protects the counters and the list of lost files.
 *
 *-------------------------------------------------------------------------
 */
#include "disk.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* The active fault, and how much of its BYTES is used. */
static pthread_mutex_t faults = PTHREAD_MUTEX_INITIALIZER;
static ino_t fault_file;
static long fault_used;

static void
log_failure(const char *control, char call, const char *path)
{
	char hits[PATH_MAX];
	int fd;

	format(hits, "%s.hits", control);
	fd = open(hits, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
	if (fd < 0 || dprintf(fd, "%c %s\n", call, path) < 0)
		fail("write", hits);
	close(fd);
}

/* Count a call, and kill the process after the last one. */
static void
count_down(const char *control, char call, const char *path, long calls_left)
{
	if (fault_used++ < calls_left)
		return;
	log_failure(control, call, path);
	if (unlink(control) != 0)
		fail("unlink", control);
	kill(getpid(), SIGKILL);
}

static void
stall(const char *control, ino_t fault, char call, const char *path)
{
	struct stat status;

	log_failure(control, call, path);
	while (stat(control, &status) == 0 && status.st_ino == fault)
		usleep(10000);
}

/* As with a real disk, a signal does not shorten the wait. */
static void
delay(const char *control, char call, const char *path, long millis)
{
	struct timespec left = {millis / 1000, millis % 1000 * 1000000};

	log_failure(control, call, path);
	while (nanosleep(&left, &left) != 0 && errno == EINTR)
		continue;
}

ssize_t
allowed(char call, const char *path, ssize_t bytes)
{
	const char *control = getenv("POWERCUT_FAULT");
	char error[16];
	char calls[16];
	char part[PATH_MAX];
	long after;
	struct stat status;
	FILE *file;
	bool matches;
	ssize_t result = bytes;
	int saved = errno;

	if (control == NULL || !is_below_root(path) || (file = fopen(control, "re")) == NULL)
	{
		errno = saved;
		return bytes;
	}
	matches = fscanf(file, "%15s %15s %ld %4095s", error, calls, &after, part) == 4 &&
			  fstat(fileno(file), &status) == 0 && strchr(calls, call) != NULL && strstr(path, part) != NULL;
	fclose(file);
	if (matches && strcmp(error, "STALL") == 0)
		stall(control, status.st_ino, call, path);
	else if (matches && strcmp(error, "SLOW") == 0)
		delay(control, call, path, after);
	else if (matches)
	{
		pthread_mutex_lock(&faults);
		if (status.st_ino != fault_file)
		{
			fault_file = status.st_ino;
			fault_used = 0;
		}
		if (strcmp(error, "KILL") == 0)
			count_down(control, call, path, after);
		else if (fault_used >= after)
		{
			log_failure(control, call, path);
			result = -1;
		}
		else if (fault_used + bytes > after)
			result = after - fault_used;
		if (result > 0 && strcmp(error, "KILL") != 0)
			fault_used += result;
		pthread_mutex_unlock(&faults);
	}
	errno = result >= 0 ? saved : strcmp(error, "EIO") == 0 ? EIO : strcmp(error, "EROFS") == 0 ? EROFS : ENOSPC;
	return result;
}

bool
is_lost(int fd, bool lose)
{
	const char *control = getenv("POWERCUT_FAULT");
	char list[PATH_MAX];
	file_id id;
	char line[sizeof(file_id)];
	FILE *file;
	bool found = false;

	if (control == NULL || !identify(fd, "", AT_EMPTY_PATH, id))
		return false;
	format(list, "%s.lost", control);
	pthread_mutex_lock(&faults);
	file = fopen(list, lose ? "ae+" : "re");
	if (file != NULL)
	{
		while (!found && fscanf(file, "%63s", line) == 1)
			found = strcmp(line, id) == 0;
		if (lose && !found && fprintf(file, "%s\n", id) < 0)
			fail("write", list);
		fclose(file);
	}
	else if (lose)
		fail("open", list);
	pthread_mutex_unlock(&faults);
	return found;
}
