/*
 * stalled.c
 *	  Disconnects clients that hold up a failover or a switchover.
 *
 * A session that writes to a client which does not read ignores a cancel.  While it
 * sends an error, it also ignores SIGTERM.  A WAL sender does not end before its client
 * has confirmed all WAL.  So any such client could block replay, or a shutdown.
 *
 * Each of these waits ends when the connection is closed, and only the process itself
 * can close it.  So all processes handle SIGWINCH, which PostgreSQL does not use.
 * Its default action is to ignore it, so it does not harm a process with a reused id.
 *
 * Threads: signal handlers of any process, and the worker's main thread.  Locks: none.
 */
#include "prelude.h"

#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "libpq/libpq-be.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "utils/wait_event.h"

#include "failover/fence/commit.h"
#include "failover/fence/stalled.h"

#define STALLED_SIGNAL SIGWINCH
#define STANDBY_PREFIX "pgraft_"

/* Members are never disconnected, because the next primary needs the last record of the shutdown. */
static bool
sends_to_member(void)
{
	const char *name = MyProcPort->application_name;

	return !am_db_walsender && name != NULL && strncmp(name, STANDBY_PREFIX, strlen(STANDBY_PREFIX)) == 0;
}

/* Whether this is a WAL sender that has made no progress since the last call. */
static bool
stream_has_stalled(void)
{
	static uint64 last = PG_UINT64_MAX;
	const volatile WalSnd *sender = MyWalSnd;
	uint64 before = last;

	if (sender == NULL || sends_to_member())
		return false;
	last = sender->sentPtr + sender->write + sender->flush;
	return last == before;
}

static void
handle_signal(int signal_number, siginfo_t *info, void *context)
{
	int saved_errno = errno;
	int reason = info->si_value.sival_int;
	bool stalled;

	/* A terminal also sends this signal. */
	if (info->si_code != SI_QUEUE || MyProc == NULL || getpid() != MyProcPid)
		return;
	stalled = MyProcPort != NULL && PGRAFT_WAIT_EVENT(MyProc) == WAIT_EVENT_CLIENT_WRITE;
	if (reason == PGRAFT_STALLED_COMMIT)
		stalled = pgraft_commit_yield() && stalled;
	else if (reason == PGRAFT_STALLED_SHUTDOWN && MyProcPort != NULL)
		stalled = stream_has_stalled() || (stalled && (!am_walsender || !sends_to_member()));
	if (stalled)
		(void) shutdown(MyProcPort->sock, SHUT_RDWR);
	errno = saved_errno;
}

/* Called while the library is preloaded.  All processes inherit the handler. */
void
pgraft_stalled_install(void)
{
	struct sigaction action;

	memset(&action, 0, sizeof(action));
	action.sa_sigaction = handle_signal;
	action.sa_flags = SA_RESTART | SA_SIGINFO;
	sigfillset(&action.sa_mask);
	(void) sigaction(STALLED_SIGNAL, &action, NULL);
}

/*
 * Has an effect only on a process that is stalled at this moment, so callers repeat it.
 * Safe in a signal handler.
 */
void
pgraft_stalled_signal(pid_t pid, PgraftStalledReason reason)
{
	union sigval value = {.sival_int = reason};

	/* sigqueue() fails if the process has ended. */
	if (pid > 0 && pid != MyProcPid)
		(void) sigqueue(pid, STALLED_SIGNAL, value);
}

/* Signals all sessions, WAL senders and background workers. */
void
pgraft_stalled_signal_all(PgraftStalledReason reason)
{
	for (int i = 0; i < MaxBackends; i++)
		pgraft_stalled_signal(*(volatile int *) &ProcGlobal->allProcs[i].pid, reason);
}
