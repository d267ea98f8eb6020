/*
 * signals.c
 *	  Signal handling of pgraft's background workers.
 *
 * PostgreSQL restarts all sessions when one of its processes is terminated by a
 * signal or exits with status 2. Tools that inspect or profile a JVM send such
 * signals: SIGQUIT requests a thread dump or starts the JVM's attach listener,
 * and SIGPROF takes a sample. The workers therefore accept SIGQUIT only from
 * the postmaster, and ignore all signals that neither PostgreSQL nor the JVM
 * handles.
 *
 * SIGTERM and SIGHUP have their usual meaning in PostgreSQL, regardless of the
 * sender. SIGKILL and SIGSTOP cannot be caught.
 *
 * Threads: set up on the main thread. The SIGQUIT handler may run on any JVM
 * thread, because it only checks the sender.  Locks: none.
 */
#include "prelude.h"

#include <signal.h>

#include "failover/background/signals.h"

static void (*end_process)(int status);

/*
 * The postmaster sends SIGQUIT for an immediate shutdown or after a crash of
 * another process. The process must exit without any cleanup.
 */
static void
quit_handler(int signal_number, siginfo_t *info, void *context)
{
	if (info->si_pid == PostmasterPid)
		end_process(2);
}

/*
 * Signals that keep their default action: harmless ones, and those that report
 * faults and aborts.
 */
static bool
keeps_default(int signal_number)
{
	static const int kept[] = {SIGCHLD, SIGCONT, SIGURG, SIGWINCH, SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT};

	for (int i = 0; i < (int) lengthof(kept); i++)
	{
		if (kept[i] == signal_number)
			return true;
	}
	return false;
}

/*
 * Called once by each worker, after it has set PostgreSQL's handlers and before
 * the JVM sets its own.  "quit" ends the process in a signal handler, like _exit().
 */
void
pgraft_signals_prepare(void (*quit)(int status))
{
	struct sigaction action;

	end_process = quit;
	memset(&action, 0, sizeof(action));
	action.sa_sigaction = quit_handler;
	action.sa_flags = SA_SIGINFO | SA_RESTART;
	sigemptyset(&action.sa_mask);
	sigaction(SIGQUIT, &action, NULL);

	for (int i = 1; i <= SIGRTMAX; i++)
	{
		/* sigaction() fails for signals that the C library uses internally. */
		if (!keeps_default(i) && sigaction(i, NULL, &action) == 0 && (action.sa_flags & SA_SIGINFO) == 0 &&
			action.sa_handler == SIG_DFL)
			(void) signal(i, SIG_IGN);
	}
}
