/*
 * restart.c
 *	  Restarts the server in place.
 *
 * A primary becomes a standby, and the data directory is changed, only while the
 * server is stopped.  So the worker requests a fast shutdown.  After it, the
 * postmaster does not exit, but executes the server again.  The process id stays
 * the same, so a service manager does not notice the restart.
 *
 * The postmaster also exits when recovery fails.  Then it always starts again, because
 * the node's vote in the Raft group would be missing otherwise; see recovery.c.
 *
 * A request of anybody else to stop the server takes precedence.  A primary first
 * finishes the commits in progress, so the first request waits until the worker has
 * done this (hand_over.c).  A standby waits in the same way for poolers (poolers.c).  A
 * second request has an effect at once.
 *
 * Clients that do not read would hold up the shutdown, and with it the next primary.  So
 * the postmaster looks for them once per second (stalled.c).
 *
 * Threads: the postmaster and its signal handlers; the worker's main thread and the
 * startup process for the request.  Locks: none.
 */
#include "prelude.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "postmaster/postmaster.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "failover/settings/small_file.h"
#include "failover/restart/fallback.h"
#include "failover/restart/offline.h"
#include "failover/fence/poolers.h"
#include "failover/restart/recovery.h"
#include "failover/restart/restart.h"
#include "failover/fence/stalled.h"
#include "shmem/shared.h"
#include "guc.h"

/* Values of the signal with which the worker requests a restart. */
#define RESTART_REQUEST 0x70677266
#define DEMOTE_REQUEST	0x70677267

/* Makes a shutdown immediate, whether the server stops or restarts. */
#define END_REQUEST 0x70677268

/* After this time, an unresponsive standby no longer delays the restart. */
#define SHUTDOWN_LIMIT_S 30

/* After this time, a primary stops although it has not handed over. */
#define HAND_OVER_LIMIT_S 6

/* On a busy machine, the primary lease can be renewed so late. */
#define LATE_RENEWAL_NS PGRAFT_NS_PER_S

#define CHILDREN_LIMIT_NS (15 * PGRAFT_NS_PER_S)

/* The pause after an unexpected exit, for example because no process could be created. */
#define PAUSE_S 2

/* The pause after a failure before recovery. */
#define START_PAUSE_S 5

/* Set if this process has executed the server again. */
#define AGAIN_VARIABLE "PGRAFT_EXECUTED_AGAIN"

extern char **environ;

static char command_line[65536];
static ssize_t command_line_length;
static int original_stderr;
static bool executed_again = false;

static volatile sig_atomic_t restart_requested = false;
static volatile sig_atomic_t stop_requested = false;
static volatile sig_atomic_t stop_delayed = false;
static volatile sig_atomic_t shutdown_seconds = 0;
static struct sigaction original_actions[NSIG];

/*
 * "NOTIFY_SOCKET=..." in the environment, or NULL.  With Type=notify, systemd
 * would end the server after it has reported a shutdown.  One byte is changed,
 * because unsetenv() is not safe in a signal handler.
 */
static char *notify_socket = NULL;

/* ---------- signals ---------- */

static void
call_original(int signal_number, siginfo_t *info, void *context)
{
	const struct sigaction *original = &original_actions[signal_number];

	if (signal_number == SIGINT && pgraft_shared != NULL)
		pgraft_failover()->shutting_down = 1;
	if (original->sa_flags & SA_SIGINFO)
		original->sa_sigaction(signal_number, info, context);
	else if (original->sa_handler != SIG_DFL && original->sa_handler != SIG_IGN)
		original->sa_handler(signal_number);
}

/* Until when the present stop waits for other members.  Safe in a signal handler. */
static int64
stop_wait_end(const PgraftFailover *failover)
{
	int64 needed_until_ns = PGRAFT_READ(failover->needed_until_ns);

	return Min(needed_until_ns, failover->stop_wait_ends_ns);
}

/* Called in each round of the worker.  Returns whether the server shall stop, and waits for no other member. */
bool
pgraft_restart_may_stop(void)
{
	static bool reported = false;
	PgraftFailover *failover = pgraft_failover();

	if (PGRAFT_READ(failover->stopping) == 0)
		return false;
	pg_read_barrier();
	if (failover->stop_waits != 0 && pgraft_boottime() >= stop_wait_end(failover))
		failover->stop_waits = 0;
	if (failover->stop_waits != 0 && !reported)
		ereport(LOG, (errmsg("delaying the shutdown, because the majority needs this member"),
					  errdetail("It waits for another member, at most for pgraft.stop_wait.")));
	reported = true;
	return failover->stop_waits == 0;
}

/* The limit for the handover begins when the stop no longer waits for other members. */
static bool
stop_has_time(void)
{
	int64 limit_ns = (HAND_OVER_LIMIT_S + pgraft_poolers_limit_seconds()) * PGRAFT_NS_PER_S;

	return pgraft_failover()->stop_wait_ends_ns != 0 && pgraft_boottime() < stop_wait_end(pgraft_failover()) + limit_ns;
}

/* Returns true if the server has to hand over, or to wait for poolers or other members, before it stops. */
static bool
delay_stop(int signal_number)
{
	PgraftFailover *failover;
	int poolers_s;
	bool needed;

	if (signal_number == SIGQUIT || stop_delayed || stop_requested || restart_requested || pgraft_shared == NULL)
		return false;
	failover = pgraft_failover();
	poolers_s = pgraft_poolers_limit_seconds();
	needed = pgraft_stop_wait_ms > 0 && pgraft_boottime() < PGRAFT_READ(failover->needed_until_ns);
	/* Without a recent lease, the engine does not respond, or another server may be the primary. */
	if (failover->role == PGRAFT_SERVER_PRIMARY ?
			failover->lease_expiry_ns + LATE_RENEWAL_NS <= pgraft_boottime() :
			failover->role != PGRAFT_SERVER_STANDBY || (poolers_s == 0 && !needed))
		return false;
	stop_delayed = true;
	failover->stop_wait_ends_ns = needed ? pgraft_boottime() + pgraft_stop_wait_ms * PGRAFT_NS_PER_MS : 0;
	failover->stop_waits = needed;
	pg_write_barrier();
	failover->stopping = signal_number;
	(void) alarm(HAND_OVER_LIMIT_S + poolers_s);
	pgraft_wake_worker();
	return true;
}

/* SIGINT, SIGTERM and SIGQUIT: somebody stops the server. */
static void
handle_stop(int signal_number, siginfo_t *info, void *context)
{
	bool delayed = delay_stop(signal_number);

	if (pgraft_shared != NULL)
		pgraft_failover()->stop_received = 1;
	if (delayed)
		return;
	stop_requested = true;
	if (notify_socket != NULL)
		notify_socket[0] = 'N';
	/* A smart shutdown would wait for sessions that can do nothing any more. */
	if (signal_number == SIGTERM && stop_delayed && pgraft_shared != NULL && pgraft_failover()->closing != 0)
		signal_number = SIGINT;
	if (stop_delayed)
		(void) alarm(pgraft_shared != NULL && pgraft_failover()->closing != 0 ? 1 : 0);
	if (pgraft_shared != NULL && pgraft_recovery_has_failed())
		signal_number = SIGQUIT;
	call_original(signal_number, info, context);
}

/* SIGUSR2: the worker requests a restart. */
static void
handle_restart(int signal_number, siginfo_t *info, void *context)
{
	bool demote = info->si_value.sival_int == DEMOTE_REQUEST;

	if (info->si_code == SI_QUEUE && info->si_value.sival_int == END_REQUEST)
		call_original(SIGQUIT, info, context);
	if (info->si_code != SI_QUEUE || (info->si_value.sival_int != RESTART_REQUEST && !demote))
		return;
	/* If the postmaster could not run for a while, the switchover was canceled, and sessions work again. */
	if (!demote && pgraft_shared != NULL && pgraft_failover()->role == PGRAFT_SERVER_PRIMARY &&
		pgraft_failover()->closing == 0)
		return;
	/* The server stops instead, also if a smart shutdown still waits for sessions. */
	if (stop_delayed || stop_requested)
	{
		handle_stop(SIGINT, info, context);
		return;
	}
	restart_requested = true;
	if (notify_socket != NULL)
		notify_socket[0] = 'X';
	(void) alarm(1);
	call_original(demote ? SIGQUIT : SIGINT, info, context);
}

/* SIGALRM: the shutdown, or what precedes it, takes too long. */
static void
handle_limit(int signal_number, siginfo_t *info, void *context)
{
	int saved_errno = errno;

	if (restart_requested && ++shutdown_seconds >= SHUTDOWN_LIMIT_S)
		call_original(SIGQUIT, info, context);
	else if (restart_requested || (stop_delayed && stop_requested))
	{
		if (pgraft_shared != NULL)
			pgraft_stalled_signal_all(PGRAFT_STALLED_SHUTDOWN);
		(void) alarm(1);
	}
	else if (stop_delayed && pgraft_shared != NULL && stop_has_time())
		(void) alarm(1);
	else if (stop_delayed)
		handle_stop(SIGINT, info, context);
	errno = saved_errno;
}

static void
install_handler(int signal_number, void (*handler)(int, siginfo_t *, void *))
{
	struct sigaction action;

	(void) sigaction(signal_number, NULL, &original_actions[signal_number]);
	memset(&action, 0, sizeof(action));
	action.sa_sigaction = handler;
	action.sa_flags = SA_SIGINFO | SA_RESTART;
	/* PostgreSQL's handlers expect this. */
	sigfillset(&action.sa_mask);
	(void) sigaction(signal_number, &action, NULL);
}

/* ---------- execution ---------- */

/*
 * Waits until the processes of the stopped server have exited, because they use
 * its shared memory.  They notice that the descriptors of the postmaster are
 * closed.
 */
static void
wait_for_children(void)
{
	int64 deadline = pgraft_boottime() + CHILDREN_LIMIT_NS;
	pid_t child;

	while ((child = waitpid(-1, NULL, WNOHANG)) >= 0 && pgraft_boottime() < deadline)
		if (child == 0)
			(void) usleep(5000);
}

/*
 * Returns an argument of the command line.  The directory in which the server was started
 * is not known for certain, so a relative path after -D is replaced.  It can also be the
 * directory of the configuration files.
 */
static char *
with_absolute_path(char *argument, const char *previous)
{
	char configuration[MAXPGPATH];

	if (previous == NULL || strcmp(previous, "-D") != 0 || is_absolute_path(argument))
		return argument;
	strlcpy(configuration, ConfigFileName, sizeof(configuration));
	get_parent_directory(configuration);
	return strcmp(configuration, DataDir) == 0 ? DataDir : argument;
}

/* Copies the command line of the server, followed by NULL, to an array of PGRAFT_ARGUMENTS_MAX elements. */
void
pgraft_restart_arguments(char **arguments)
{
	int count = 0;

	for (char *at = command_line; at < command_line + command_line_length && count < PGRAFT_ARGUMENTS_MAX - 1;
		 at += strlen(at) + 1, count++)
		arguments[count] = with_absolute_path(at, count == 0 ? NULL : arguments[count - 1]);
	arguments[count] = NULL;
}

/* After a major upgrade, the files need another release. The engine has written a script for that (Launcher.java). */
static const char *
program(void)
{
	bool other = pgraft_file_number("PG_VERSION", PG_MAJORVERSION_NUM) != PG_MAJORVERSION_NUM;

	return other ? psprintf("%s/postgres", pgraft_data_directory()) : my_exec_path;
}

/*
 * Replaces this process by a new server with the same arguments.  Requests to stop
 * the server remain blocked until the new server can handle them.
 */
void
pgraft_restart_execute(void)
{
	const char *path = program();
	char *arguments[PGRAFT_ARGUMENTS_MAX];
	sigset_t stop;

	pgraft_restart_arguments(arguments);
	(void) alarm(0);
	sigemptyset(&stop);
	sigaddset(&stop, SIGINT);
	sigaddset(&stop, SIGTERM);
	sigaddset(&stop, SIGQUIT);
	(void) sigprocmask(SIG_BLOCK, &stop, NULL);
	/* This discards pending signals.  Their handlers would exit, or use shared memory that is gone. */
	for (int i = 1; i < NSIG; i++)
		if (i != SIGKILL && i != SIGSTOP)
			(void) signal(i, i == SIGHUP || i == SIGUSR1 || i == SIGUSR2 || i == SIGALRM ? SIG_IGN : SIG_DFL);
	(void) sigprocmask(SIG_SETMASK, &stop, NULL);
	if (notify_socket != NULL)
		notify_socket[0] = 'N';
	(void) dup2(original_stderr, STDERR_FILENO);
	(void) dup2(original_stderr, STDOUT_FILENO);
	for (int file = 3; file < 4096; file++)
		(void) close(file);
	wait_for_children();
	/* Other relative paths in the arguments start where the server was started. */
	if (getenv("PWD") != NULL && chdir(getenv("PWD")) != 0)
		write_stderr("could not change directory to \"%s\": %s\n", getenv("PWD"), strerror(errno));
	(void) setenv(AGAIN_VARIABLE, "1", 1);
	(void) execv(path, arguments);
	write_stderr("could not execute \"%s\": %s\n", path, strerror(errno));
	_exit(1);
}

/* Waits before the next start.  Returns false if the server shall stop. */
static bool
pause_after_crash(void)
{
	sigset_t stop;
	struct timespec pause = {PgStartTime != 0 ? PAUSE_S : START_PAUSE_S, 0};

	ereport(LOG, (errmsg("the server has failed, starting again in %d s", (int) pause.tv_sec)));
	sigemptyset(&stop);
	sigaddset(&stop, SIGINT);
	sigaddset(&stop, SIGTERM);
	sigaddset(&stop, SIGQUIT);
	(void) sigprocmask(SIG_BLOCK, &stop, NULL);
	return sigtimedwait(&stop, NULL, &pause) < 0 && !stop_requested;
}

/*
 * on_proc_exit callback of the postmaster.  Errors of the configuration end it before
 * PgStartTime is set.  When somebody starts the server, they must see them.  But a
 * server that has restarted by itself has worked before, and its disk can be full.
 */
static void
at_exit(int code, Datum argument)
{
	bool crashed = code != 0 && (PgStartTime != 0 || executed_again) && restart_after_crash && !restart_requested;

	if (MyProcPid != PostmasterPid)
		return;
	if (pgraft_fallback_at_exit(code != 0 && PgStartTime == 0 && !stop_requested))
		pgraft_restart_execute();
	if (stop_requested)
		return;
	pgraft_recovery_prepare_start(crashed && PgStartTime != 0);
	if (restart_requested || (crashed && pause_after_crash()))
		pgraft_restart_execute();
}

/* ---------- start ---------- */

static void
read_command_line(void)
{
	command_line_length = pgraft_file_read("/proc/self/cmdline", command_line, sizeof(command_line));
	if (command_line_length <= 0 || command_line_length == sizeof(command_line))
		ereport(ERROR, (errmsg("could not read the command line of the server")));
}

/* Called while the library is preloaded. */
void
pgraft_restart_install(void)
{
	if (!IsPostmasterEnvironment)
		return;
	read_command_line();
	original_stderr = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3);
	for (char **variable = environ; *variable != NULL; variable++)
		if (strncmp(*variable, "NOTIFY_SOCKET=", strlen("NOTIFY_SOCKET=")) == 0)
			notify_socket = *variable;
	executed_again = getenv(AGAIN_VARIABLE) != NULL;
	(void) unsetenv(AGAIN_VARIABLE);
	/* This process has already read the control file. */
	if (pgraft_offline_run() || pgraft_fallback_install())
		pgraft_restart_execute();

	on_proc_exit(at_exit, (Datum) 0);
	install_handler(SIGINT, handle_stop);
	install_handler(SIGTERM, handle_stop);
	install_handler(SIGQUIT, handle_stop);
	install_handler(SIGUSR2, handle_restart);
	install_handler(SIGALRM, handle_limit);
	pgraft_stalled_install();
}

/* Stops the server as somebody has requested.  Called by the worker. */
void
pgraft_restart_stop(int signal_number)
{
	pgraft_failover()->stopping = 0;
	if (kill(PostmasterPid, signal_number) != 0)
		ereport(WARNING, (errmsg("could not stop the server: %m")));
}

static void
request(int kind)
{
	union sigval value = {.sival_int = kind};

	if (sigqueue(PostmasterPid, SIGUSR2, value) != 0)
		ereport(WARNING, (errmsg("could not request a restart of the server: %m")));
}

/* Requests a restart in place.  Called by the worker. */
void
pgraft_restart_request(void)
{
	request(RESTART_REQUEST);
}

/*
 * Requests the restart of a former primary, or of a server whose recovery has failed.
 * An immediate shutdown writes no checkpoint, which would remove WAL that pg_rewind
 * needs.
 */
void
pgraft_restart_demote(void)
{
	request(DEMOTE_REQUEST);
}

/* Ends a shutdown without a checkpoint; see quick_shutdown.c. */
void
pgraft_restart_end_shutdown(void)
{
	request(END_REQUEST);
}
