/*
 * restart_backoff.c
 *	  Delays restarts of a worker that fails repeatedly.
 *
 * A file in the engine's data directory counts consecutive failed starts. It is
 * deleted after a successful start. Shared memory cannot store the counter,
 * because it is reinitialized when all sessions restart after a crash. A
 * restart of the postmaster resets the counter. Its process id can remain the
 * same, so the file contains the time of its start. A crash of another process
 * also resets the counter, because the engine has not failed.
 *
 * Threads: the worker's main thread, and any for pgraft_backoff_interrupted().
 * Locks: none.
 */
#include "prelude.h"

#include <unistd.h>

#include "storage/fd.h"
#include "utils/timestamp.h"

#include "guc.h"
#include "worker/restart_backoff.h"

#define STARTS_IN_A_ROW	 3
#define FIRST_PAUSE_MS	 5000
#define LONGEST_PAUSE_MS 60000

/* Empty until this start is counted. */
static char path[MAXPGPATH] = "";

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
