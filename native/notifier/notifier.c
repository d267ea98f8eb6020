/*
 * notifier.c
 *	  The background worker that sends events and changes of keys as
 *	  notifications.
 *
 * It runs if pgraft.notify_database is set, is connected to that database, and
 * has no JVM. PostgreSQL supports notifications only on primaries, so the
 * worker starts after recovery or after the promotion of a standby. Each new
 * event sets its latch (events.c).
 *
 * Shared memory contains the id of the last event that was sent. It is updated
 * after each commit, so a restarted notifier continues after that event. When
 * the notifier starts for the first time, it skips older events.
 *
 * After an error, the process exits with status 1. The postmaster restarts it
 * after a few seconds, and other processes are not affected.
 *
 * Threads: a single one.  Locks: those of PostgreSQL for NOTIFY.
 */
#include "prelude.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/sinval.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "failover/settings/own_settings.h"
#include "guc.h"
#include "notifier/notifier.h"
#include "notifier/notify_keys.h"
#include "shmem/events.h"
#include "shmem/shared.h"
#include "shmem/status.h"
#include "shmem/text.h"
#include "worker/signals.h"

#define RESTART_SECONDS 5

/* Interval of the check for changed keys, in case a wakeup is missing. */
#define CHECK_MS 1000

/*
 * The payload always fits into a notification, even if JSON escapes every
 * character of the detail.
 */
#define STATEMENT \
	"SELECT pg_catalog.pg_notify('pgraft_events', pg_catalog.json_build_object(" \
	"'node_id', $1, 'run', $2, 'id', $3, 'happened_at', $4, 'kind', $5, 'detail', $6)::pg_catalog.text)"

#define ARGUMENTS 6

/* ---------- sending ---------- */

static void
send_event(const PgraftEventCopy *event)
{
	static Oid types[ARGUMENTS] = {INT8OID, TIMESTAMPTZOID, INT8OID, TIMESTAMPTZOID, TEXTOID, TEXTOID};
	int64 node = pgraft_status()->node_id;
	char nulls[ARGUMENTS + 1] = "      ";
	Datum values[ARGUMENTS];
	int result;

	values[0] = Int64GetDatum(node);
	/* The engine has not set the node id yet. */
	if (node == 0)
		nulls[0] = 'n';
	values[1] = TimestampTzGetDatum(pgraft_shared->created_at);
	values[2] = Int64GetDatum(event->id);
	values[3] = TimestampTzGetDatum(pgraft_timestamp(event->time_ms));
	values[4] = CStringGetTextDatum(pgraft_event_kind_name(event->kind));
	values[5] = CStringGetTextDatum(pgraft_lossy_text(event->detail, sizeof(event->detail)));
	result = SPI_execute_with_args(STATEMENT, ARGUMENTS, types, values, nulls, false, 0);
	if (result != SPI_OK_SELECT)
		elog(ERROR, "could not send event notification: %s", SPI_result_code_string(result));
}

/* Sends all new events in one transaction. Returns false if there are none. */
static bool
send_new_events(void)
{
	pg_atomic_uint64 *notified = &pgraft_events_area()->notified;
	int64 since = (int64) pg_atomic_read_u64(notified);
	int64 last = pgraft_events_last();
	PgraftEventCopy event;

	if (since == last)
		return false;
	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	pgstat_report_activity(STATE_RUNNING, "sending events");
	if (SPI_connect() != SPI_OK_CONNECT)
		elog(ERROR, "could not send event notification: SPI_connect failed");
	for (int64 at = since; (at = pgraft_events_next(at, last, &event)) != 0;)
		send_event(&event);
	SPI_finish();
	PopActiveSnapshot();
	CommitTransactionCommand();
	/*
	 * No interrupt is processed between commit and this update, so no event is
	 * sent twice.
	 */
	pg_atomic_write_u64(notified, (uint64) last);
	(void) pgstat_report_stat(true);
	pgstat_report_activity(STATE_IDLE, NULL);
	return true;
}

/* ---------- process ---------- */

/* Adds a hint to errors during the connection to the database. */
static void
add_hint(void *argument)
{
	int code = geterrcode();
	int class = ERRCODE_TO_CATEGORY(code);

	/* Warnings are not fatal and have their own hints. */
	if (code != ERRCODE_ADMIN_SHUTDOWN && class != ERRCODE_SUCCESSFUL_COMPLETION && class != ERRCODE_WARNING)
		errhint("Create the database in pgraft.notify_database and allow connections to it, or change the setting and "
				"restart the server. pgraft sends no notifications until then. It retries in %d s.",
				RESTART_SECONDS);
}

static void
connect_database(void)
{
	ErrorContextCallback context = {.previous = error_context_stack, .callback = add_hint};

	error_context_stack = &context;
	BackgroundWorkerInitializeConnection(pgraft_notify_database, NULL, 0);
	error_context_stack = context.previous;
}

/* before_shmem_exit callback */
static void
at_exit(int code, Datum argument)
{
	pg_atomic_write_u32(&pgraft_shared->notifier_procno, PG_UINT32_MAX);
}

/* Registers this process, so that events wake it. */
static void
register_notifier(void)
{
	uint64 never = PG_UINT64_MAX;

	before_shmem_exit(at_exit, (Datum) 0);
	pg_atomic_write_u32(&pgraft_shared->notifier_procno, (uint32) PGRAFT_MY_PROCNO);
	pg_memory_barrier();
	(void) pg_atomic_compare_exchange_u64(&pgraft_events_area()->notified, &never, (uint64) pgraft_events_last());
}

void
pgraft_notifier_main(Datum argument)
{
	pqsignal(SIGTERM, die);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	pgraft_signals_prepare();
	BackgroundWorkerUnblockSignals();
	connect_database();
	pgraft_own_settings_use();
	/* Do not wait for synchronous standbys. */
	SetConfigOption("synchronous_commit", "off", PGC_USERSET, PGC_S_SESSION);
	register_notifier();
	pgraft_notify_keys_begin();
	for (;;)
	{
		bool sent;

		CHECK_FOR_INTERRUPTS();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
		/* Otherwise, cache invalidations of other processes would accumulate. */
		if (catchupInterruptPending)
			ProcessCatchupInterrupt();
		sent = send_new_events();
		if (pgraft_notify_keys[0] != '\0' && pgraft_notify_keys_send())
			sent = true;

		/*
		 * Waiting for a lock in a transaction resets the latch. Therefore check
		 * everything again after each transaction.
		 */
		if (sent)
			continue;
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_EXIT_ON_PM_DEATH | (pgraft_notify_keys[0] != '\0' ? WL_TIMEOUT : 0),
						 CHECK_MS, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
	}
}

/* Called while the library is preloaded. */
void
pgraft_notifier_register(void)
{
	BackgroundWorker worker = {.bgw_name = "pgraft notifier",
							   .bgw_type = "pgraft notifier",
							   .bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION,
							   .bgw_start_time = BgWorkerStart_RecoveryFinished,
							   .bgw_restart_time = RESTART_SECONDS,
							   .bgw_library_name = "pgraft",
							   .bgw_function_name = "pgraft_notifier_main"};

	if (pgraft_notify_database[0] == '\0')
		return;
	RegisterBackgroundWorker(&worker);
}
