/*
 * log_progress.c
 *	  Distinguishes a slow server log from one that hangs.
 *
 * Any role can write messages that take minutes, so complete messages are no measure of
 * progress.  Commits are none either: they can continue while all sessions that log hang.
 * So this file watches the outputs: standard error, and the files of the logger, which
 * reads nothing while it writes a message.
 *
 * A regular file grows.  A pipe always looks full, because a waiting writer fills it again
 * at once.  But Linux wakes each process in poll() when the reader has made room.  The
 * process then sleeps again, which counts as another voluntary context switch.
 *
 * A socket, such as that of systemd's journal, wakes writers only when three quarters of its
 * buffer are free.  So on the primary, a shrinking queue also counts as progress.  On a
 * standby it does not, because the blocked writers would delay a promotion.
 *
 * Threads: the probe, and the worker's main thread for pgraft_log_is_full().  Locks: none.
 */
#include "prelude.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/xlog.h"
#include "common/string.h"
#include "postmaster/syslogger.h"
#include "storage/fd.h"

#include "probe/log_progress.h"

#define WAIT_MS 500

/* Standard error, and a file for each of the formats stderr, csvlog and jsonlog. */
#define OUTPUTS_MAX 4

static bool
is_full(int output)
{
	struct pollfd wanted = {.fd = output, .events = POLLOUT};

	return poll(&wanted, 1, 0) == 0;
}

/* Whether a process that logs a message has to wait. */
bool
pgraft_log_is_full(void)
{
	return is_full(STDERR_FILENO);
}

/* Returns the number of outputs.  The first one is standard error; the caller closes the others. */
static int
open_outputs(int *outputs)
{
	FILE *list = AllocateFile(LOG_METAINFO_DATAFILE, "r");
	char line[2 * MAXPGPATH];
	int count = 0;

	outputs[count++] = STDERR_FILENO;
	if (list == NULL)
		return count;
	/* Each line has a format, a space and a path. */
	while (count < OUTPUTS_MAX && fgets(line, sizeof(line), list) != NULL)
	{
		const char *space = strchr(line, ' ');

		(void) pg_strip_crlf(line);
		outputs[count] = space == NULL ? -1 : open(space + 1, O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
		if (outputs[count] >= 0)
			count++;
	}
	FreeFile(list);
	return count;
}

static int64
total_size(const int *outputs, int count)
{
	struct stat status;
	int64 size = 0;

	for (int i = 0; i < count; i++)
		if (fstat(outputs[i], &status) == 0)
			size += status.st_size;
	return size;
}

/* Returns the bytes that wait for the reader if standard error is a socket or a terminal, otherwise 0. */
static int
queued_bytes(void)
{
	int bytes;

	return ioctl(STDERR_FILENO, TIOCOUTQ, &bytes) == 0 ? bytes : 0;
}

static long
context_switches(void)
{
	struct rusage usage;

	return getrusage(RUSAGE_SELF, &usage) == 0 ? usage.ru_nvcsw : 0;
}

/* Returns true if a reader makes room in one of the full outputs. */
static bool
await_reader(const int *outputs, int count)
{
	struct pollfd full[OUTPUTS_MAX];
	long before;
	int ready;

	for (int i = 0; i < count; i++)
		full[i] = (struct pollfd) {.fd = i == 0 || is_full(outputs[i]) ? outputs[i] : -1, .events = POLLOUT};
	before = context_switches();
	ready = poll(full, count, WAIT_MS);
	return ready > 0 || (ready == 0 && context_switches() > before + 1);
}

/* Waits for a short time.  Returns true if the log has accepted data meanwhile. */
bool
pgraft_log_await_progress(void)
{
	int outputs[OUTPUTS_MAX];
	int count = open_outputs(outputs);
	int64 size = total_size(outputs, count);
	int queued = queued_bytes();
	bool progress = await_reader(outputs, count) || total_size(outputs, count) > size ||
					(queued_bytes() < queued && !RecoveryInProgress());

	for (int i = 1; i < count; i++)
		close(outputs[i]);
	return progress;
}
