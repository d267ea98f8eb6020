/*
 * offline.c
 *	  Changes the data directory before the server reads it.
 *
 * The engine records a plan in the data directory when the server shall use a
 * copy of the primary, or shall be rewound.  At the next start,
 * org.pgraft.database.datadir.Offline carries it out in a separate Java process.
 * After a crash in the middle, the start after that continues.  After an error, for
 * example because the disk is full, this start tries again.
 *
 * Threads: the postmaster, while it preloads the library.  Locks: none.
 */
#include "prelude.h"

#include <limits.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "storage/fd.h"

#include "failover/settings/guard.h"
#include "failover/restart/offline.h"
#include "failover/settings/work_directory.h"
#include "guc.h"
#include "shmem/shared.h"

#define PLAN_FILE	 PGRAFT_WORK_DIRECTORY "/plan"
#define STANDBY_FILE PGRAFT_WORK_DIRECTORY "/standby"
#define POLL_US		 5000

/*
 * How long the program may continue after a request to stop the server.  It ends soon, except while pg_rewind changes
 * files, which are lost if it is killed.  pg_ctl waits for 60 s.
 */
#define STOP_LIMIT_NS (50 * PGRAFT_NS_PER_S)
#define QUIT_LIMIT_NS (3 * PGRAFT_NS_PER_S)

/* Time between two attempts. */
#define RETRY_S 5

static void
execute_program(void)
{
	char java[PATH_MAX]; /* as realpath() requires */
	char class_path[MAXPGPATH];
	char programs[MAXPGPATH];
	char *arguments[] = {java,
						 "-Xmx64m",
						 "-XX:+UseSerialGC",
						 "-XX:TieredStopAtLevel=1",
						 "-XX:-UsePerfData",
						 "-Djdk.lang.Process.launchMechanism=FORK", /* see jvm_options.c */
						 "-cp",
						 class_path,
						 "org.pgraft.database.datadir.Offline",
						 programs,
						 NULL};
	sigset_t none;

	/* bin/java is in the directory that contains lib/server/libjvm.so. */
	if (realpath(pgraft_libjvm, java) == NULL)
		strlcpy(java, pgraft_libjvm, sizeof(java));
	for (int i = 0; i < 3; i++)
		get_parent_directory(java);
	strlcat(java, "/bin/java", sizeof(java));
	snprintf(class_path, sizeof(class_path), "%s/pgraft/pgraft.jar", pkglib_path);
	strlcpy(programs, my_exec_path, sizeof(programs));
	get_parent_directory(programs);

	/* With its own process group, the program can be ended with its children. */
	(void) setpgid(0, 0);
	for (int i = 1; i < NSIG; i++)
		if (i != SIGKILL && i != SIGSTOP)
			(void) signal(i, SIG_DFL);
	sigemptyset(&none);
	(void) sigprocmask(SIG_SETMASK, &none, NULL);
	(void) unsetenv("JAVA_TOOL_OPTIONS");
	(void) unsetenv("JDK_JAVA_OPTIONS");
	execv(java, arguments);
	write_stderr("could not execute \"%s\": %s\n", java, strerror(errno));
	_exit(127);
}

static bool
is_pending(int signal_number)
{
	sigset_t pending;

	return sigpending(&pending) == 0 && sigismember(&pending, signal_number) == 1;
}

static bool
stop_requested(void)
{
	return is_pending(SIGINT) || is_pending(SIGTERM) || is_pending(SIGQUIT);
}

/* Waits for the program.  Does not return if the server shall stop. */
static int
wait_for_program(pid_t program)
{
	int64 stopped = 0;
	int status;

	while (waitpid(program, &status, WNOHANG) == 0)
	{
		if (stopped == 0 && stop_requested())
		{
			stopped = pgraft_boottime();
			(void) kill(program, SIGTERM);
		}
		if (stopped != 0 && pgraft_boottime() - stopped > (is_pending(SIGQUIT) ? QUIT_LIMIT_NS : STOP_LIMIT_NS))
		{
			(void) kill(-program, SIGKILL);
			(void) waitpid(program, &status, 0);
			break;
		}
		(void) usleep(POLL_US);
	}
	if (stopped != 0)
	{
		ereport(LOG, (errmsg("the server was stopped while its data directory was being changed"),
					  errdetail("The next start continues.")));
		proc_exit(0);
	}
	return status;
}

/* Returns whether the program was successful.  Does not return if the server shall stop. */
static bool
run_program(void)
{
	pid_t program;

	pgraft_guard_protect_exchange();
	fflush(NULL);
	program = fork();
	if (program == 0)
		execute_program();
	if (program < 0)
		ereport(FATAL, (errmsg("could not fork a process: %m")));
	return wait_for_program(program) == 0;
}

/* A request to stop the server ends the pause.  The next call of run_program() obeys it. */
static void
pause_after_failure(void)
{
	int64 end = pgraft_boottime() + RETRY_S * PGRAFT_NS_PER_S;

	ereport(LOG, (errmsg("could not change the data directory, trying again in %d s", RETRY_S),
				  errdetail("The messages before this one contain the reason."),
				  errhint("Remove the cause, for example by freeing disk space.")));
	while (pgraft_boottime() < end && !stop_requested())
		(void) usleep(POLL_US);
}

/*
 * Returns true if the data directory has changed, so that the server must start
 * again.
 */
bool
pgraft_offline_run(void)
{
	sigset_t stop;

	if (access(PLAN_FILE, F_OK) != 0)
		return false;
	sigemptyset(&stop);
	sigaddset(&stop, SIGINT);
	sigaddset(&stop, SIGTERM);
	sigaddset(&stop, SIGQUIT);
	(void) sigprocmask(SIG_BLOCK, &stop, NULL);
	/* The signals remain blocked until the server has started again.  Since PostgreSQL 16, this process would forget
	 * them. */
	while (!run_program())
		pause_after_failure();
	return true;
}

/* Whether the server has followed a primary since its last promotion. */
bool
pgraft_offline_was_standby(void)
{
	return access(STANDBY_FILE, F_OK) == 0;
}

/* The server is going to be the primary.  Called by the worker. */
void
pgraft_offline_promoted(void)
{
	if (unlink(STANDBY_FILE) == 0)
		fsync_fname(PGRAFT_WORK_DIRECTORY, true);
}
