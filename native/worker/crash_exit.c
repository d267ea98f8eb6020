/*
 * crash_exit.c
 *	  Exit of the worker after a crash of the JVM.
 *
 * PostgreSQL restarts all sessions when a process that is attached to shared
 * memory exits unexpectedly. A crash of the JVM does not require this. The JVM
 * writes only to pgraft's own shared memory and to latches, has no access to
 * the buffer pool (protect_buffers.c), and no lock is held while it runs. The
 * worker therefore exits with proc_exit(1), and the postmaster restarts only
 * the worker. With pgraft.on_jvm_crash = crash_restart, an abort remains an
 * abort, and the server restarts.
 *
 * Crashes are detected as follows:
 *   - The JVM crashes or aborts: its "abort" hook, on any thread.
 *   - System.exit() and similar calls: its "exit" hook.
 *   - abort() in a C library: a handler for SIGABRT.
 *   - The engine hangs: the watchdog thread, after pgraft.hang_timeout. The
 *	  start may take longer, and a requested stop only a few seconds.
 *   - The postmaster has exited while the main thread is blocked: the watchdog
 *	  thread, within 1 s.
 *
 * The main thread exits by itself if it can. If it is blocked in the JVM, the
 * thread that detected the crash calls proc_exit() instead. The main thread
 * then stops in pgraft_crash_leave().
 *
 * The exit runs no destructors of the JVM's libraries, because JVM threads are
 * still running.
 *
 * Threads: as described.  Locks: none; an atomic variable determines which
 * thread exits the process.
 */
#include "prelude.h"

#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "port/atomics.h"

#include "guc.h"
#include "shmem/corruption_report.h"
#include "shmem/log_ring.h"
#include "shmem/shared.h"
#include "worker/crash_exit.h"

/* How often the watchdog checks the main thread. */
#define WATCH_INTERVAL_MS 200

/* The same while the main thread is outside the JVM, and need not exit. */
#define IDLE_INTERVAL_MS 1000

#define STOP_LIMIT_NS (4 * PGRAFT_NS_PER_S)
#define STUCK_NS	  (500 * PGRAFT_NS_PER_MS)

/* Timeout for the start of the JVM, if pgraft.hang_timeout is shorter.  Each failure in a row doubles it. */
#define START_LIMIT_MS 60000
#define DOUBLED_MAX	   6

/* Timeout for proc_exit(). */
#define EXIT_LIMIT_S 3

static pthread_t main_thread;

/*
 * State of the main thread: OUTSIDE the JVM; or the time (BOOTTIME) at which it
 * entered the JVM; or TAKEN_OVER, if another thread found it in the JVM and
 * exits the process instead.
 */
static pg_atomic_uint64 entered_at;

#define OUTSIDE	   UINT64CONST(0)
#define TAKEN_OVER PG_UINT64_MAX

/* Last value that the main thread wrote to entered_at. */
static uint64 entered_last = OUTSIDE;

/* Time of the stop request, or 0. */
static pg_atomic_uint64 stopping_since;

static int start_limit_ms = START_LIMIT_MS;

/* 1: the engine has started, so pgraft.hang_timeout applies. */
static pg_atomic_uint32 started;

/* 1: the main thread must exit. */
static pg_atomic_uint32 exit_requested;

/* An eventfd that ends the idle interval of the watchdog when the main thread must exit. */
static int exit_event = -1;

/* 1: a thread has called proc_exit(). */
static pg_atomic_uint32 exiting;

/* Wakes the thread that limits the duration of the exit. */
static sem_t exit_begun;

static const char *volatile crash_reason = NULL;

/* Socket of the JVM for jcmd and jstack. The JVM removes it only at a regular exit. */
static char attach_socket[64] = "";

static bool
on_main_thread(void)
{
	return pthread_equal(pthread_self(), main_thread);
}

static void
sleep_ms(long ms)
{
	struct timespec time = {ms / 1000, (ms % 1000) * 1000000};

	(void) nanosleep(&time, NULL);
}

PGRAFT_NORETURN static void
wait_forever(void)
{
	for (;;)
		pause();
}

/*
 * before_shmem_exit callback: shows the reason on the status page until an
 * engine runs again.
 */
static void
save_reason(int code, Datum argument)
{
	PgraftStatus *status = pgraft_status();

	if (crash_reason != NULL)
		strlcpy(status->message, crash_reason, sizeof(status->message));
}

static void
log_reason(void)
{
	if (on_main_thread())
	{
		ereport(WARNING,
				(errmsg("pgraft worker is restarting: %s", crash_reason), errdetail("Sessions are not restarted.")));
		pgraft_log_drain();
	}
	else
		write_stderr("pgraft worker is restarting: %s\n", crash_reason);
}

void
pgraft_end_process(int status)
{
	if (attach_socket[0] != '\0')
		(void) unlink(attach_socket);
	_exit(status);
}

/*
 * on_proc_exit callback. PostgreSQL has cleaned up, so from now on the
 * postmaster restarts only the worker if the process exits with status 1. The
 * reason is logged only now: if writing to the log blocks, limit_exit() ends
 * the process, and sessions are not affected.
 *
 * The exit must not run exit handlers of the JVM's libraries, and its status
 * must be 1.
 */
static void
finish_exit(int code, Datum argument)
{
	if (crash_reason != NULL)
		log_reason();
	pgraft_end_process(1);
}

/* Exits with PostgreSQL's cleanup, on any thread. Only the first caller does it. */
void
pgraft_crash_exit(void)
{
	uint32 expected = 0;

	if (!pg_atomic_compare_exchange_u32(&exiting, &expected, 1))
		wait_forever();
	(void) sem_post(&exit_begun);
	proc_exit(1);
}

const char *
pgraft_crash_reason(void)
{
	return crash_reason;
}

/* ---------- detection of crashes ---------- */

/* Makes the main thread exit as soon as it is outside the JVM. */
static void
request_exit(void)
{
	/* The main thread reads crash_reason after the barrier in pgraft_crash_exit(). */
	pg_write_barrier();
	pg_atomic_write_u32(&exit_requested, 1);
	(void) eventfd_write(exit_event, 1);
	SetLatch(MyLatch);
}

/*
 * Returns true if the main thread has been in the JVM since "entered". The
 * caller then exits the process in its place.
 */
static bool
take_over(uint64 entered)
{
	return entered != OUTSIDE && pg_atomic_compare_exchange_u64(&entered_at, &entered, TAKEN_OVER);
}

static void
handle_crash(const char *reason)
{
	/* A corrupted page of the store may have caused the crash. */
	pgraft_corruption_note();
	if (pgraft_on_jvm_crash == PGRAFT_CRASH_RESTART_SERVER)
		return;
	if (crash_reason == NULL)
		crash_reason = reason;
	if (on_main_thread())
		pgraft_crash_exit();

	/* The main thread exits if it is outside the JVM; otherwise the watchdog does. */
	request_exit();
	wait_forever();
}

void
pgraft_crash_abort_hook(void)
{
	handle_crash("the Java virtual machine crashed");
}

void
pgraft_crash_start_failed(const char *reason)
{
	crash_reason = reason;
	pgraft_crash_exit();
}

/* The JVM is at a safepoint, so the main thread may be blocked in it forever. */
void
pgraft_crash_exit_hook(int code)
{
	if (crash_reason == NULL)
		crash_reason = "the Java virtual machine exited";
	if (on_main_thread() || take_over(pg_atomic_read_u64(&entered_at)))
		pgraft_crash_exit();
	request_exit();
	wait_forever();
}

static void
abort_handler(int signal_number)
{
	handle_crash("a library of the worker aborted");
	/* Only reached if the server must restart. The handler has been reset. */
	raise(SIGABRT);
}

/* ---------- watchdog ---------- */

/* Whether a signal is pending, because the main thread blocks it in the JVM. */
static bool
signal_pending(int signal_number)
{
	sigset_t pending;

	return sigpending(&pending) == 0 && sigismember(&pending, signal_number) == 1;
}

/* Returns the reason why the process must exit without the main thread, or NULL. */
static const char *
exceeded_timeout(int64 now, int64 entered)
{
	int64 stopping = (int64) pg_atomic_read_u64(&stopping_since);
	int64 limit_ms = pgraft_hang_timeout;

	if (pg_atomic_read_u32(&started) == 0)
		limit_ms = Max(limit_ms, start_limit_ms);
	if (stopping != 0 && now - stopping > STOP_LIMIT_NS)
		return "the engine did not stop in time";
	if (entered == 0)
		return NULL;
	if (pg_atomic_read_u32(&exit_requested) && now - entered > STUCK_NS)
		return crash_reason;
	if (now - entered > limit_ms * PGRAFT_NS_PER_MS)
		return "the engine hangs";
	return NULL;
}

/* Sleeps until the next check. */
static void
wait_for_check(void)
{
	struct pollfd event = {exit_event, POLLIN, 0};

	if (pg_atomic_read_u64(&entered_at) != OUTSIDE || pg_atomic_read_u64(&stopping_since) != 0 ||
		pg_atomic_read_u32(&exit_requested))
		sleep_ms(WATCH_INTERVAL_MS);
	else
		(void) poll(&event, 1, IDLE_INTERVAL_MS);
}

static void *
run_watchdog(void *argument)
{
	for (;;)
	{
		const char *reason;
		uint64 entered;
		int64 now;

		wait_for_check();
		entered = pg_atomic_read_u64(&entered_at);
		now = pgraft_boottime();
		if (getppid() != PostmasterPid)
			pgraft_end_process(1);
		if (pg_atomic_read_u64(&stopping_since) == 0 && signal_pending(SIGTERM))
			pg_atomic_write_u64(&stopping_since, now);
		reason = exceeded_timeout(now, (int64) entered);
		if (reason == NULL)
			continue;
		if (crash_reason == NULL)
			crash_reason = reason;
		if (take_over(entered))
			pgraft_crash_exit();
		request_exit();
	}
	return NULL;
}

/*
 * Ends the process if proc_exit() blocks. If the cleanup was not complete,
 * PostgreSQL restarts all sessions, which is safe.
 */
static void *
limit_exit(void *argument)
{
	while (sem_wait(&exit_begun) != 0)
		; /* a signal */
	sleep_ms(EXIT_LIMIT_S * 1000);
	pgraft_end_process(1);
	return NULL;
}

static void
start_thread(void *(*body)(void *) )
{
	pthread_t thread;
	pthread_attr_t attributes;
	sigset_t all;
	sigset_t before;
	int error;

	sigfillset(&all);
	sigdelset(&all, SIGSEGV);
	sigdelset(&all, SIGBUS);
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, 512 * 1024);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = pthread_create(&thread, &attributes, body, NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	pthread_attr_destroy(&attributes);
	if (error != 0)
		ereport(FATAL, (errcode(ERRCODE_SYSTEM_ERROR),
						errmsg("could not create watchdog thread for pgraft worker: %s", strerror(error))));
}

/* ---------- calls of the main thread ---------- */

/* Called once, before the JVM is created. */
void
pgraft_crash_prepare(void)
{
	main_thread = pthread_self();
	pgraft_corruption_prepare();
	pg_atomic_init_u64(&entered_at, OUTSIDE);
	pg_atomic_init_u64(&stopping_since, 0);
	pg_atomic_init_u32(&started, 0);
	pg_atomic_init_u32(&exit_requested, 0);
	pg_atomic_init_u32(&exiting, 0);
	(void) sem_init(&exit_begun, 0, 0);
	exit_event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	on_proc_exit(finish_exit, (Datum) 0);
	before_shmem_exit(save_reason, (Datum) 0);
}

/*
 * Called immediately before the JVM is created, with the number of failed starts before
 * this one. The JVM keeps the handler for SIGABRT.
 */
void
pgraft_crash_watch(int failures)
{
	struct sigaction action;

	start_limit_ms = START_LIMIT_MS << Min(failures, DOUBLED_MAX);
	memset(&action, 0, sizeof(action));
	action.sa_handler = abort_handler;
	action.sa_flags = SA_RESETHAND | SA_NODEFER;
	sigemptyset(&action.sa_mask);
	sigaction(SIGABRT, &action, NULL);
	snprintf(attach_socket, sizeof(attach_socket), "/tmp/.java_pid%d", MyProcPid);
	start_thread(run_watchdog);
	start_thread(limit_exit);
}

/* Does not return if the JVM has crashed. */
void
pgraft_crash_enter(void)
{
	if (pg_atomic_read_u32(&exit_requested))
		pgraft_crash_exit();
	entered_last = (uint64) pgraft_boottime();
	/* After take_over(), another thread continues with the data of this one. */
	pg_write_barrier();
	pg_atomic_write_u64(&entered_at, entered_last);
}

/* Does not return if the JVM crashed during the call. */
void
pgraft_crash_leave(void)
{
	if (!pg_atomic_compare_exchange_u64(&entered_at, &entered_last, OUTSIDE))
		wait_forever();
	if (pg_atomic_read_u32(&exit_requested))
		pgraft_crash_exit();
}

bool
pgraft_crash_pending(void)
{
	return pg_atomic_read_u32(&exit_requested) != 0;
}

void
pgraft_crash_started(void)
{
	pg_atomic_write_u32(&started, 1);
}

void
pgraft_crash_stopping(void)
{
	if (pg_atomic_read_u64(&stopping_since) == 0)
		pg_atomic_write_u64(&stopping_since, (uint64) pgraft_boottime());
}
