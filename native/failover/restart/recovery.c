/*
 * recovery.c
 *	  Keeps the server running when recovery has failed.
 *
 * The cause is often temporary: a full disk, or a directory that is missing.  But
 * PostgreSQL stops if its startup process fails, and then the node's vote in the Raft
 * group would be missing.  So the startup process waits before it exits.  The engine
 * works meanwhile, reports the error, and restarts the server for the next attempt when
 * no other member restarts.  The files of the server stay as they are.
 *
 * If the startup process was killed, the one of the next start waits before it reads
 * any data.
 *
 * After a start, only replay finds the end of the WAL.  But an election needs this end
 * also if replay fails again, so each attempt passes it on to the next one.
 *
 * While the startup process waits, it can hold locks on pages that are changed only in
 * part.  So the server is then stopped without a checkpoint, which would write them.
 *
 * Threads: the startup process; the postmaster for what the next start must know; the
 * worker's main thread for pgraft_recovery_timeline() and pgraft_recovery_received().
 * Locks: none.
 */
#include "prelude.h"

#include <unistd.h>

#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "postmaster/startup.h"
#include "replication/walreceiver.h"

#include "failover/settings/limits.h"
#include "failover/restart/recovery.h"
#include "shmem/shared.h"

/* The pause before the next attempt doubles with each failure, until the server has worked again. */
#define FIRST_PAUSE_S 5
#define PAUSE_MAX_S	  300

/* If the engine does not work, the next attempt begins without it after this time. */
#define PATIENCE_NS (60 * PGRAFT_NS_PER_S)

#define CHECK_MS 100

/* For the next start: the number of failures in a row, whether the startup process was killed, and the WAL's end. */
#define FAILURES_VARIABLE "PGRAFT_FAILED_RECOVERIES"
#define CRASHED_VARIABLE  "PGRAFT_RECOVERY_CRASHED"
#define RECEIVED_VARIABLE "PGRAFT_RECEIVED_WAL"
#define FAILURES_MAX	  100

static emit_log_hook_type previous_log_hook = NULL;
static void (*request_restart)(void);
static int failures = 0;
static bool crashed_before = false;

/* Whether the startup process has waited.  The postmaster reads this after its shared memory is gone. */
static bool has_waited = false;

/* Before this start, the server has confirmed no WAL after this end.  InvalidXLogRecPtr if that is not known. */
static XLogRecPtr received = InvalidXLogRecPtr;
static TimeLineID received_timeline = 0;

/* ---------- startup process ---------- */

/* A server streams only when it has replayed its own WAL, including the record at which it had failed. */
static int
failures_in_a_row(void)
{
	return PGRAFT_READ(pgraft_failover()->worked) != 0 ? 0 : failures;
}

static int
pause_s(void)
{
	return Min(FIRST_PAUSE_S << Min(failures_in_a_row(), 10), PAUSE_MAX_S);
}

/* After the crash of a process, PostgreSQL starts no worker until replay has begun. */
static int64
patience_ns(void)
{
	return PGRAFT_READ(pgraft_status()->worker_pid) != 0 ? PATIENCE_NS : 0;
}

/* Waits until the engine restarts the server.  Returns if it does not. */
static void
wait_for_next_attempt(const char *reason, const char *detail, const char *hint)
{
	PgraftFailover *failover = pgraft_failover();
	int64 due = pgraft_boottime() + pause_s() * PGRAFT_NS_PER_S;

	snprintf(failover->recovery_error, sizeof(failover->recovery_error), "%s%s%s%s%s", reason, detail ? ". " : "",
			 detail ? detail : "", hint ? (detail ? " " : ". ") : "", hint ? hint : "");
	pg_write_barrier();
	*(volatile int64 *) &failover->recovery_due_ns = due;
	ereport(LOG,
			(errmsg("recovery has failed, next attempt in %d s", pause_s()), errdetail("The server keeps its files."),
			 errhint("Remove the cause. If the files are corrupted, replace them by a copy of the primary: SELECT "
					 "pgraft_reinit('name of this server').")));
	while (pgraft_boottime() < due + patience_ns() || PGRAFT_PREVENTS_START(PGRAFT_READ(failover->problem)))
	{
		PGRAFT_STARTUP_INTERRUPTS();
		pgraft_wait_latch(CHECK_MS);
	}
}

/* emit_log_hook: the error with which the startup process ends, and its first message */
static void
see_message(ErrorData *message)
{
	static bool waiting = false;

	if (previous_log_hook && !waiting)
		previous_log_hook(message);
	if (!AmStartupProcess() || waiting || proc_exit_inprogress)
		return;
	waiting = true;
	if (message->elevel >= FATAL)
	{
		/* The message is needed in the log now. */
		EmitErrorReport();
		error_context_stack = NULL;
		pgraft_limits_see_failure(message);
		wait_for_next_attempt(message->message, message->detail, message->hint);
		/* After a crash, the postmaster of PostgreSQL 18 would neither react to the exit nor stop. */
		request_restart();
		/* The cleanup of this process could need locks that it holds.  All others end, too. */
		_exit(1);
	}
	if (crashed_before)
	{
		crashed_before = false;
		wait_for_next_attempt("the startup process was terminated", NULL, "The server log contains the reason.");
		pgraft_failover()->recovery_due_ns = 0;
	}
	waiting = false;
}

/* ---------- worker ---------- */

/* The latest timeline in the control file.  The server can have WAL of later ones. */
TimeLineID
pgraft_recovery_timeline(void)
{
	static TimeLineID timeline = 0;

	if (timeline == 0)
	{
		bool valid;
		ControlFileData *control = get_controlfile(DataDir, &valid);

		timeline = Max(control->checkPointCopy.ThisTimeLineID, control->minRecoveryPointTLI);
		pfree(control);
	}
	return timeline;
}

/* The end of the WAL that the server had received before this start, or InvalidXLogRecPtr. */
XLogRecPtr
pgraft_recovery_received(TimeLineID *timeline)
{
	*timeline = received_timeline;
	return received;
}

/* ---------- postmaster ---------- */

/* Whether recovery has failed and the startup process waits. */
bool
pgraft_recovery_has_failed(void)
{
	return PGRAFT_READ(pgraft_failover()->recovery_due_ns) != 0;
}

/*
 * The last report of the worker can be older than the last confirmation.  Once a server has worked, the postmaster
 * waits for the exit of the WAL receiver, so its position is final.  A killed process can hold the spinlock.
 */
static void
remember_received(const PgraftFailover *failover)
{
	bool known = failover->worked != 0 && failover->role != PGRAFT_SERVER_PRIMARY;

	if (WalRcv->flushedUpto == InvalidXLogRecPtr)
		return;
	received = known ? Max(WalRcv->flushedUpto, (XLogRecPtr) failover->received_wal) : InvalidXLogRecPtr;
	received_timeline = Max(WalRcv->receivedTLI, (TimeLineID) failover->received_epoch);
}

/* on_shmem_exit callback */
static void
remember_attempt(int code, Datum argument)
{
	has_waited = pgraft_recovery_has_failed();
	failures = failures_in_a_row();
	remember_received(pgraft_failover());
}

/* Called when the postmaster has created its shared memory. */
void
pgraft_recovery_watch(void)
{
	static bool again = false;

	/* After a crash of another process, recovery has worked before. */
	if (again)
	{
		crashed_before = false;
		failures = 0;
	}
	again = true;
	on_shmem_exit(remember_attempt, (Datum) 0);
}

/* Called before the postmaster executes the server again, which may follow a crash. */
void
pgraft_recovery_prepare_start(bool crashed)
{
	char value[32];

	if (!has_waited && !crashed)
		return;
	snprintf(value, sizeof(value), "%d", Min(failures + 1, FAILURES_MAX));
	(void) setenv(FAILURES_VARIABLE, value, 1);
	snprintf(value, sizeof(value), "%u %llu", received_timeline, (unsigned long long) received);
	(void) setenv(RECEIVED_VARIABLE, value, 1);
	if (!has_waited)
		(void) setenv(CRASHED_VARIABLE, "1", 1);
}

/* Called while the library is preloaded.  "restart" asks the postmaster for the next attempt. */
void
pgraft_recovery_install(void (*restart)(void))
{
	const char *failed = getenv(FAILURES_VARIABLE);
	char *end = getenv(RECEIVED_VARIABLE);

	request_restart = restart;
	failures = failed == NULL ? 0 : atoi(failed);
	crashed_before = getenv(CRASHED_VARIABLE) != NULL;
	if (end != NULL)
	{
		received_timeline = (TimeLineID) strtoul(end, &end, 10);
		received = strtoull(end, NULL, 10);
	}
	(void) unsetenv(RECEIVED_VARIABLE);
	(void) unsetenv(FAILURES_VARIABLE);
	(void) unsetenv(CRASHED_VARIABLE);
	previous_log_hook = emit_log_hook;
	emit_log_hook = see_message;
}
