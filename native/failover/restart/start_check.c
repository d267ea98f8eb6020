/*
 * start_check.c
 *	  Finds errors with which this server would not start again.
 *
 * A reload only logs an invalid value, and a library can disappear without any reload.
 * But a switchover or a failover restarts the old primary.  So the engine lets PostgreSQL
 * try to start (StartCheck.java): "postgres -C shared_memory_size" reads the settings, loads the
 * libraries and the certificates, and exits before it uses memory, ports or data.  It would refuse
 * the data directory of a running server, so it gets a temporary one.  start_needs.c adds
 * what PostgreSQL finds out only later.  The script is packaging/installed/trial_start.
 *
 * This file gives the engine the command line, and the times of changes and of restarts.
 * If the engine reports no result, the server may restart.
 *
 * Threads: the worker's main thread.  Locks: none.
 */
#include "prelude.h"

#include <sys/stat.h>

#include "common/hashfn.h"
#include "utils/guc.h"

#include "failover/restart/programs.h"
#include "failover/restart/restart.h"
#include "failover/restart/start_check.h"
#include "guc.h"
#include "shmem/shared.h"

/* After this time, a restart no longer waits for the result. */
#define PATIENCE_NS (10 * PGRAFT_NS_PER_S)

/* The time for the engine of a worker that has restarted.  It starts first, because clients wait. */
#define ENGINE_START_NS (5 * PGRAFT_NS_PER_S)

/* When the trial has begun whose result the worker has seen last. */
static int64 result_ns = 0;

/* Returns the command line of a trial; see TrialStart.java. */
char *
pgraft_start_check_command(void)
{
	char **arguments = palloc(PGRAFT_ARGUMENTS_MAX * sizeof(char *));
	char *command = psprintf("--trial-data=%s\037--trial-tmp=%s/tmp\037--trial-program=%s", DataDir,
							 pgraft_data_directory(), my_exec_path);

	/* The first argument is the program. */
	pgraft_restart_arguments(arguments);
	while (*++arguments != NULL)
		command = psprintf("%s\037%s", command, *arguments);
	return psprintf("bash\037--norc\037-c\037%s\037trial_start\037%s", pgraft_programs_trial_script(), command);
}

/*
 * Called in each round of the worker.  "restarting" is true while the server shall restart.
 * Returns true if there is a new result.
 */
bool
pgraft_start_check_round(bool restarting)
{
	PgraftTrial *trial = &pgraft_failover()->trial;
	int64 before = result_ns;

	if (!restarting || trial->restart_ns == 0)
		trial->restart_ns = restarting ? pgraft_boottime() : 0;
	result_ns = PGRAFT_READ(trial->result_ns);
	pg_read_barrier();
	return result_ns != before;
}

/* Whether a restart must wait, because the last trial began before the restart was ordered. */
bool
pgraft_start_check_is_pending(void)
{
	int64 restart_ns = pgraft_failover()->trial.restart_ns;

	return result_ns < restart_ns && pgraft_boottime() < restart_ns + PATIENCE_NS;
}

static uint64
add_text(uint64 hash, const char *text)
{
	return hash_bytes_extended((const unsigned char *) text, (int) strlen(text) + 1, hash);
}

/* Returns whether the last trial has found an error.  Asks for a trial if the settings or pg_hba.conf have changed. */
bool
pgraft_start_check_has_failed(const ConfigVariable *settings)
{
	static uint64 last = 0;
	PgraftTrial *trial = &pgraft_failover()->trial;
	struct stat rules = {0};
	uint64 hash;

	(void) stat(HbaFileName, &rules);
	hash = (uint64) rules.st_ctim.tv_sec * PGRAFT_NS_PER_S + rules.st_ctim.tv_nsec;
	for (const ConfigVariable *setting = settings; setting != NULL; setting = setting->next)
		hash = add_text(add_text(hash, setting->name), setting->value);
	if (last != 0 && hash != last)
		trial->due_ns = pgraft_boottime();
	/* A worker that has restarted does not know what has changed. */
	if (last == 0 && pgraft_status()->worker_epoch > 1)
		trial->due_ns = pgraft_boottime() + ENGINE_START_NS;
	last = hash;
	return PGRAFT_READ(trial->failed) != 0;
}
