/*
 * sigbus_guard.c
 *	  Returns memory faults of a function as errors.
 *
 * Reading a mapped file that is truncated, corrupted or on a failing disk
 * causes SIGBUS or SIGSEGV, and PostgreSQL would restart all sessions. So this
 * file installs handlers for both signals. During a guarded call, they leave the
 * call with siglongjmp. Resources that the call had opened remain open; the
 * caller must handle them.
 *
 * Installing a handler takes a system call, which can take as long as a read of
 * the store. So the handlers remain installed after the call, and cause the
 * default action for other faults. If another library has handlers for these
 * signals, they are replaced only during each call. A library can install its
 * handlers later, so this is checked again every CHECK_INTERVAL_NS. Until then,
 * the library's handlers receive the faults first, and usually call the
 * previous handlers for faults that are not their own.
 *
 * The guarded code must not raise errors, allocate from a memory context, take
 * PostgreSQL locks or start threads.
 *
 * Threads: a backend's main thread. Other libraries may run threads in the
 * process and handle their own faults (a JVM uses SIGSEGV internally). Faults
 * of other threads therefore go to the previous handler.  Locks: none.
 */
#include "prelude.h"

#include <pthread.h>
#include <setjmp.h>
#include <signal.h>

#include "shmem/shared.h"
#include "store/sigbus_guard.h"

#define CHECK_INTERVAL_NS (100 * PGRAFT_NS_PER_MS)

static sigjmp_buf guard_jump;
static pthread_t guard_thread;
static volatile sig_atomic_t guard_armed = 0;
static PgraftFault *guard_fault = NULL;

/* Whether another library has a handler for one of the signals. */
static bool shared = false;
static int64 checked_ns = 0;

/* Its handlers, during a call. */
static struct sigaction previous_bus;
static struct sigaction previous_segv;

/* Leaves the guarded call if the fault occurred in it. */
static void
leave_guarded_call(int signal_number, const siginfo_t *info, const void *context)
{
	if (!guard_armed || info->si_code <= 0 || !pthread_equal(pthread_self(), guard_thread))
		return;
	guard_armed = 0;
	strlcpy(guard_fault->text,
			signal_number == SIGBUS ? "could not read a page (SIGBUS)" : "invalid address in the file (SIGSEGV)",
			sizeof(guard_fault->text));
	/* A handler runs with blocked signals, and siglongjmp does not unblock them. */
	pthread_sigmask(SIG_SETMASK, &((const ucontext_t *) context)->uc_sigmask, NULL);
	siglongjmp(guard_jump, 1);
}

/*
 * Restores the default action, which ends the process. A fault recurs when the
 * handler returns, but a signal sent by kill() does not.
 */
static void
end_process(int signal_number, const siginfo_t *info)
{
	struct sigaction action;

	memset(&action, 0, sizeof(action));
	action.sa_handler = SIG_DFL;
	sigaction(signal_number, &action, NULL);
	if (info->si_code <= 0)
		raise(signal_number);
}

/* Installed permanently while no other library has a handler. */
static void
only_handler(int signal_number, siginfo_t *info, void *context)
{
	leave_guarded_call(signal_number, info, context);
	end_process(signal_number, info);
}

/* Installed during a call, in place of another library's handler. */
static void
top_handler(int signal_number, siginfo_t *info, void *context)
{
	const struct sigaction *previous = signal_number == SIGBUS ? &previous_bus : &previous_segv;

	leave_guarded_call(signal_number, info, context);
	if (previous->sa_flags & SA_SIGINFO)
		previous->sa_sigaction(signal_number, info, context);
	else if (previous->sa_handler != SIG_DFL && previous->sa_handler != SIG_IGN)
		previous->sa_handler(signal_number);
	else
		end_process(signal_number, info);
}

static void
install(void (*handler)(int, siginfo_t *, void *))
{
	struct sigaction action;

	memset(&action, 0, sizeof(action));
	action.sa_sigaction = handler;
	action.sa_flags = SA_SIGINFO;
	sigemptyset(&action.sa_mask);
	sigaction(SIGBUS, &action, &previous_bus);
	sigaction(SIGSEGV, &action, &previous_segv);
}

/* Whether another library has a handler for a signal. */
static bool
is_taken(int signal_number)
{
	struct sigaction current;

	sigaction(signal_number, NULL, &current);
	return current.sa_handler != SIG_DFL && current.sa_sigaction != only_handler;
}

/* For a library's assertion hook. Returns if no guarded call is running. */
void
pgraft_guard_assertion(const char *message)
{
	if (!guard_armed)
		return;
	guard_armed = 0;
	strlcpy(guard_fault->text, message, sizeof(guard_fault->text));
	siglongjmp(guard_jump, 1);
}

/*
 * Calls body(argument). Returns true and sets *result if it returned, or false
 * and sets *fault if it was interrupted.
 */
bool
pgraft_guarded(PgraftGuarded body, void *argument, int *result, PgraftFault *fault)
{
	int64 now = pgraft_boottime();
	volatile bool finished = false;

	/* There is only one place to jump to. */
	Assert(!guard_armed);
	if (now - checked_ns >= CHECK_INTERVAL_NS)
	{
		checked_ns = now;
		shared = is_taken(SIGBUS) || is_taken(SIGSEGV);
		if (!shared)
			install(only_handler);
	}
	if (shared)
		install(top_handler);

	guard_thread = pthread_self();
	guard_fault = fault;
	if (sigsetjmp(guard_jump, 0) == 0)
	{
		guard_armed = 1;
		pg_compiler_barrier();
		*result = body(argument);
		pg_compiler_barrier();
		guard_armed = 0;
		finished = true;
	}

	if (shared)
	{
		sigaction(SIGSEGV, &previous_segv, NULL);
		sigaction(SIGBUS, &previous_bus, NULL);
	}
	return finished;
}
