/*
 * fallback.c
 *	  Returns to earlier settings of the cluster if the server does not start with new ones.
 *
 * The engine runs in the server, so a server that does not start would never receive a
 * correction.  While new settings wait for a restart, the engine keeps a file with the
 * values that have worked.  It deletes that file when the server has started with the
 * new ones; see org.pgraft.database.config.Fallback.
 *
 * After an error, the server falls back at once.  A crash leaves no chance to do so,
 * and can have other causes.  So the attempts are counted in a file.
 *
 * Threads: the postmaster, and the worker's main thread before the engine runs.
 * Locks: none.
 */
#include "prelude.h"

#include <unistd.h>

#include "storage/fd.h"

#include "failover/restart/fallback.h"
#include "failover/settings/setting_list.h"
#include "failover/settings/work_directory.h"
#include "guc.h"

#define FALLBACK_FILE PGRAFT_WORK_DIRECTORY "/config_fallback"
#define ATTEMPTS_FILE PGRAFT_WORK_DIRECTORY "/config_attempts"
#define FAILURE_FILE  PGRAFT_WORK_DIRECTORY "/config_failure"

/* Set if this start directly follows a fallback. */
#define FALLBACK_VARIABLE "PGRAFT_FALLBACK"

#define ATTEMPTS_MAX 2

static emit_log_hook_type previous_log_hook = NULL;
static char last_message[1024] = "the server has exited; see its log";
static bool follows_fallback = false;

static void
remember_error(ErrorData *error)
{
	if (!IsUnderPostmaster && error->elevel >= ERROR && error->message != NULL)
		strlcpy(last_message, error->message, sizeof(last_message));
	if (previous_log_hook)
		previous_log_hook(error);
}

/* Adds a letter to the file, and returns how often it contains this letter. */
static int
count_attempt(char letter)
{
	FILE *file = AllocateFile(ATTEMPTS_FILE, "a+");
	int count = 1;

	if (file == NULL)
		return count;
	for (int found = fgetc(file); found != EOF; found = fgetc(file))
		count += found == letter;
	(void) fputc(letter, file);
	(void) FreeFile(file);
	return count;
}

static bool
fall_back(const char *reason)
{
	char *failure = psprintf("%d %s", pgraft_config_version, reason);

	(void) unlink(ATTEMPTS_FILE);
	if (access(FALLBACK_FILE, F_OK) != 0)
		return false;
	ereport(WARNING, (errcode(ERRCODE_CONFIG_FILE_ERROR),
					  errmsg("could not start with version %d of the cluster's configuration: %s",
							 pgraft_config_version, reason),
					  errdetail("The server starts again with the settings that have worked.")));
	(void) pgraft_work_directory_write(FAILURE_FILE, failure, strlen(failure), NULL);
	return durable_rename(FALLBACK_FILE, PGRAFT_CLUSTER_FILE, WARNING) == 0;
}

/* Called while the library is preloaded.  This and the next functions return true if the server must start again. */
bool
pgraft_fallback_install(void)
{
	follows_fallback = getenv(FALLBACK_VARIABLE) != NULL;
	(void) unsetenv(FALLBACK_VARIABLE);
	if (access(FALLBACK_FILE, F_OK) != 0)
		return false;
	previous_log_hook = emit_log_hook;
	emit_log_hook = remember_error;
	return count_attempt('p') > ATTEMPTS_MAX && fall_back("the server has crashed twice during its start");
}

/* Called when the postmaster exits.  "failed" is true if it has not completed its start. */
bool
pgraft_fallback_at_exit(bool failed)
{
	/* The settings were not the cause, so the engine shall install them again. */
	if (failed && follows_fallback)
		(void) unlink(FAILURE_FILE);
	if (!failed)
		(void) unlink(ATTEMPTS_FILE);
	return failed && fall_back(last_message) && setenv(FALLBACK_VARIABLE, "1", 1) == 0;
}

/* New settings can also make the engine fail, or a process of another library. */
bool
pgraft_fallback_worker_starts(const char *last_error)
{
	return access(ATTEMPTS_FILE, F_OK) == 0 && count_attempt('w') > ATTEMPTS_MAX &&
		   fall_back(last_error[0] != '\0' ? last_error : "processes have crashed twice after the start");
}
