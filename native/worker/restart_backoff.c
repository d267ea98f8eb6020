/*
 * restart_backoff.c
 *	  Delays restarts of a worker that fails repeatedly.
 *
 * The postmaster restarts the worker without a delay, because the clients of a
 * primary wait for it.  So all delays are in this file.
 *
 * A file in the engine's data directory counts consecutive failed starts. It is
 * deleted after a successful start. Shared memory cannot store the counter,
 * because it is reinitialized when all sessions restart after a crash. A
 * restart of the postmaster resets the counter. Its process id can remain the
 * same, so the file contains the time of its start. A crash of another process
 * also resets the counter, because the engine has not failed.
 *
 * Threads: the worker's main thread, any for pgraft_backoff_interrupted(), and any
 * process for the hook.  Locks: none.
 */
#include "prelude.h"

#include <unistd.h>

#include "postmaster/bgworker.h"
#include "storage/fd.h"
#include "utils/timestamp.h"

#include "guc.h"
#include "shmem/shared.h"
#include "worker/restart_backoff.h"

#define STARTS_IN_A_ROW	  3
#define FIRST_PAUSE_MS	  5000
#define LONGEST_PAUSE_MS  60000
#define FORK_PAUSE_US	  100000L
#define START_INTERVAL_NS PGRAFT_NS_PER_S

static emit_log_hook_type previous_log_hook = NULL;
static bool spaced = false;

/* Empty until this start is counted. */
static char path[MAXPGPATH] = "";

/* Whether the postmaster reports that it could not create a process for a worker. */
static bool
is_failed_fork(const char *text)
{
	return text != NULL && strstr(text, "worker process") != NULL &&
		   (strstr(text, "could not fork") != NULL || strstr(text, "no slot available") != NULL);
}

/* Whether this process can be the worker, before its main function.  There, it fails if pgraft.so was removed. */
static bool
is_starting_worker(void)
{
	if (MyBgworkerEntry != NULL)
		return !spaced && strcmp(MyBgworkerEntry->bgw_type, "pgraft") == 0;
	return MyBackendType == B_INVALID && MyProcPort == NULL && MyProc == NULL;
}

/*
 * Slows down attempts that fail before pgraft_backoff_space_starts(), because they would fill
 * the log.  A postmaster that cannot create this process cannot start a session either.
 */
static void
pause_after_early_failure(ErrorData *message)
{
	if (previous_log_hook)
		previous_log_hook(message);
	if (!IsUnderPostmaster)
	{
		if (is_failed_fork(message->message_id) && pgraft_status()->worker_pid == 0)
			pg_usleep(FORK_PAUSE_US);
	}
	else if (message->elevel >= ERROR && is_starting_worker())
		pg_usleep(START_INTERVAL_NS / 1000);
}

/* Called while the library is preloaded. */
void
pgraft_backoff_install(void)
{
	previous_log_hook = emit_log_hook;
	emit_log_hook = pause_after_early_failure;
}

/* Waits until the last start was a second ago.  The worker calls this first. */
void
pgraft_backoff_space_starts(void)
{
	pg_usleep((pgraft_shared->next_start_ns - pgraft_boottime()) / 1000);
	pgraft_shared->next_start_ns = pgraft_boottime() + START_INTERVAL_NS;
	spaced = true;
}

/* Counts this start and returns the number of consecutive failed starts before it. */
int
pgraft_backoff_begin(void)
{
	int starts = 0;
	long long server_start = 0;
	FILE *file;

	snprintf(path, sizeof(path), "%s/boot.marker", pgraft_data_directory());
	file = AllocateFile(path, "r");
	if (file != NULL)
	{
		/* The time of the last start does not matter, because it can take an hour until it fails; see crash_exit.c. */
		if (fscanf(file, "%d %lld", &starts, &server_start) != 2 || server_start != PgStartTime || starts < 0)
			starts = 0;
		FreeFile(file);
	}

	file = AllocateFile(path, "w");
	if (file == NULL || fprintf(file, "%d %lld\n", Min(starts, 1000) + 1, (long long) PgStartTime) < 0)
		ereport(LOG, (errcode_for_file_access(), errmsg("could not write file \"%s\": %m", path)));
	if (file != NULL)
		FreeFile(file);
	return starts;
}

/* Returns the delay after this number of failed starts, in milliseconds. */
int
pgraft_backoff_pause_ms(int starts)
{
	int doublings = Min(starts - STARTS_IN_A_ROW, 10);

	if (doublings < 0)
		return 0;
	return Min(FIRST_PAUSE_MS << doublings, LONGEST_PAUSE_MS);
}

/* Resets the counter after a successful start or a regular stop. */
void
pgraft_backoff_reset(void)
{
	if (unlink(path) != 0 && errno != ENOENT)
		ereport(LOG, (errcode_for_file_access(), errmsg("could not remove file \"%s\": %m", path)));
}

/* Resets the counter when the postmaster ends this process. Safe in a signal handler, so errors are not reported. */
void
pgraft_backoff_interrupted(void)
{
	if (path[0] != '\0')
		(void) unlink(path);
}
