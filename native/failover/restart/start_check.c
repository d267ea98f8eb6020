/*
 * start_check.c
 *	  Finds errors with which this server would not start again.
 *
 * A reload only logs an invalid value, and a library can disappear without any reload.
 * But a switchover or a failover restarts the old primary.  So the worker lets PostgreSQL
 * try to start: "postgres -C shared_memory_size" reads the settings, loads the libraries
 * and the certificates, and exits before it uses memory, ports or data.  It would refuse
 * the data directory of a running server, so it gets a temporary one.  start_needs.c adds
 * what PostgreSQL finds out only later.  The script is packaging/installed/trial_start.
 *
 * A trial runs after a change of the files, before a restart, and once per minute.  The
 * worker never blocks on it.  If a trial cannot run, the server may restart.
 *
 * Threads: the worker's main thread.  Locks: none.
 */
#include "prelude.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/hashfn.h"
#include "utils/guc.h"

#include "failover/restart/programs.h"
#include "failover/restart/restart.h"
#include "failover/restart/start_check.h"
#include "guc.h"
#include "shmem/shared.h"

#define INTERVAL_NS (60 * PGRAFT_NS_PER_S)

/* The interval after an error.  An operator can correct it without changing a configuration file. */
#define RETRY_NS (5 * PGRAFT_NS_PER_S)

/* After an outage, clients get all CPU time for so long, to connect again. */
#define RECONNECT_NS (2 * PGRAFT_NS_PER_S)

/* After this time, a restart no longer waits for the result, and a regular trial no longer for a primary. */
#define PATIENCE_NS (10 * PGRAFT_NS_PER_S)

/* The first character of the script's output.  Any other one means that there was no trial. */
#define STARTS	'+'
#define REFUSES '-'

/* The trial that runs. */
static pid_t process = 0;
static int output = -1;
static int64 begun_ns;

/* The last result: when its trial has begun, and the error. */
static int64 result_ns = 0;
static char error[2048] = "";

static int64 due_ns = 0;

/* When the restart was ordered; 0 if none is. */
static int64 restart_ns = 0;

/* Runs after fork() in a process that had several threads, so it uses system calls only. */
PGRAFT_NORETURN static void
execute(char **arguments, const char *directory, int pipe_end)
{
	sigset_t none;
	bool closed = false;

	/* The server signals the process group of the worker. */
	(void) setsid();
	(void) dup2(pipe_end, STDOUT_FILENO);
	(void) dup2(pipe_end, STDERR_FILENO);
	/* Other members must notice at once when the worker's sockets close. */
#ifdef SYS_close_range
	closed = syscall(SYS_close_range, 3, ~0U, 0) == 0;
#endif
	for (int file = 3; !closed && file < 65536; file++)
		(void) close(file);
	for (int i = 1; i < NSIG; i++)
		(void) signal(i, SIG_DFL);
	sigemptyset(&none);
	(void) sigprocmask(SIG_SETMASK, &none, NULL);
	/* As in a restart, which also continues if the directory is gone. */
	if (directory == NULL || chdir(directory) == 0 || chdir("/") == 0)
		(void) execvp(arguments[0], arguments);
	_exit(1);
}

static void
report_no_trial(const char *reason)
{
	static bool reported = false;

	if (!reported)
		ereport(WARNING,
				(errmsg("could not check whether this server would start again"), errdetail_internal("%s", reason)));
	reported = true;
}

/* Returns the command line of a trial, followed by NULL. */
static char **
trial_arguments(void)
{
	char *shell[] = {"bash",
					 "--norc",
					 "-c",
					 pgraft_programs_trial_script(),
					 "trial_start",
					 psprintf("--trial-data=%s", DataDir),
					 psprintf("--trial-tmp=%s/tmp", pgraft_data_directory())};
	char **arguments = palloc(sizeof(shell) + PGRAFT_ARGUMENTS_MAX * sizeof(char *));

	memcpy(arguments, shell, sizeof(shell));
	pgraft_restart_arguments(&arguments[lengthof(shell)]);
	arguments[lengthof(shell)] = psprintf("--trial-program=%s", my_exec_path);
	return arguments;
}

/* The same for the engine, which tries new files with it; see TrialStart.java. */
char *
pgraft_start_check_command(void)
{
	char **argument = trial_arguments();
	char *command = *argument;

	while (*++argument != NULL)
		command = psprintf("%s\x1f%s", command, *argument);
	return command;
}

static void
begin_trial(void)
{
	char **arguments = trial_arguments();
	const char *directory = getenv("PWD");
	int ends[2];
	sigset_t all;
	sigset_t before;

	ereport(DEBUG1, (errmsg_internal("beginning a trial start")));
	begun_ns = pgraft_boottime();
	due_ns = begun_ns + INTERVAL_NS;
	process = -1;
	if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) == 0)
	{
		sigfillset(&all);
		(void) sigprocmask(SIG_SETMASK, &all, &before);
		process = fork();
		if (process == 0)
			execute(arguments, directory, ends[1]);
		(void) sigprocmask(SIG_SETMASK, &before, NULL);
		(void) close(ends[1]);
		output = ends[0];
		if (process > 0)
			return;
		(void) close(output);
	}
	report_no_trial(psprintf("Could not create a process: %m."));
	process = 0;
	result_ns = begun_ns;
	error[0] = '\0';
}

/* Returns false if the trial still runs. */
static bool
end_trial(void)
{
	char text[sizeof(error)] = "";

	if (waitpid(process, NULL, WNOHANG) == 0)
		return false;
	if (read(output, text, sizeof(text) - 1) <= 0)
		strlcpy(text, "Could not run bash.", sizeof(text));
	(void) close(output);
	process = 0;
	result_ns = begun_ns;
	strlcpy(error, text[0] == REFUSES ? (text[1] != '\0' ? text + 1 : "PostgreSQL has crashed.") : "", sizeof(error));
	if (text[0] == REFUSES)
		due_ns = Min(due_ns, pgraft_boottime() + RETRY_NS);
	else if (text[0] != STARTS)
		report_no_trial(text);
	return true;
}

/* Whether this server has just lost its primary, or has just begun to work with a new one. */
static bool
is_in_outage(int64 now)
{
	static bool worked = false;
	static int64 until = 0;
	const PgraftFailover *failover = pgraft_failover();
	bool works = failover->role == PGRAFT_SERVER_PRIMARY ? PGRAFT_READ(failover->admitted_epoch) == failover->timeline :
														   failover->receiving != 0;

	if (works != worked)
		until = now + (works ? RECONNECT_NS : PATIENCE_NS);
	worked = works;
	return now < until;
}

/*
 * Called in each round of the worker.  "restarting" is true while the server shall restart.
 * Returns true if there is a new result.
 */
bool
pgraft_start_check_round(bool restarting)
{
	int64 now = pgraft_boottime();
	bool postponed = is_in_outage(now) && now < due_ns + PATIENCE_NS;

	if (!restarting || restart_ns == 0)
		restart_ns = restarting ? now : 0;
	/* The server has just started, so the first trial can wait. */
	if (due_ns == 0)
		due_ns = now + INTERVAL_NS;
	if (process != 0)
		return end_trial();
	if ((now >= due_ns && !postponed) || result_ns < restart_ns)
		begin_trial();
	return false;
}

/* Whether a restart must wait, because the last trial began before the restart was ordered. */
bool
pgraft_start_check_is_pending(void)
{
	return result_ns < restart_ns && pgraft_boottime() < restart_ns + PATIENCE_NS;
}

static uint64
add_text(uint64 hash, const char *text)
{
	return hash_bytes_extended((const unsigned char *) text, (int) strlen(text) + 1, hash);
}

/* Returns the error of the last trial, or NULL.  Schedules a trial if the settings or pg_hba.conf have changed. */
const char *
pgraft_start_check(const ConfigVariable *settings)
{
	static uint64 last = 0;
	struct stat rules = {0};
	uint64 hash;

	(void) stat(HbaFileName, &rules);
	hash = (uint64) rules.st_ctim.tv_sec * PGRAFT_NS_PER_S + rules.st_ctim.tv_nsec;
	for (const ConfigVariable *setting = settings; setting != NULL; setting = setting->next)
		hash = add_text(add_text(hash, setting->name), setting->value);
	if (last != 0 && hash != last)
		due_ns = pgraft_boottime();
	/* A worker that has restarted does not know what has changed.  Its engine starts first, because clients wait. */
	if (last == 0 && pgraft_status()->worker_epoch > 1)
		due_ns = pgraft_boottime() + RETRY_NS;
	last = hash;
	return error[0] == '\0' ? NULL : error;
}
