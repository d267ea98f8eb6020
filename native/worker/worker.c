/*
 * worker.c
 *	  The background worker that hosts the engine.
 *
 * The postmaster starts it on primaries and standbys. It is not connected to a
 * database. It creates the JVM and then runs a loop: it calls the engine's
 * tick, writes the engine's messages to the server log, and sleeps. It wakes
 * every 100 ms, and immediately when a session or the engine sets its latch.
 *
 * If the engine cannot start or has failed several times in a row, the worker
 * keeps running for a delay before it restarts. Meanwhile it shows the reason
 * on the status page and rejects requests.
 *
 * Threads: the worker's main thread, the only one that may call PostgreSQL.
 * Locks: none while Java runs.
 */
#include "prelude.h"

#include <malloc.h>
#include <signal.h>
#include <unistd.h>

#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "replication/walreceiver.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "failover/background/checkpoint.h"
#include "failover/restart/fallback.h"
#include "failover/settings/config_files.h"
#include "failover/settings/guard.h"
#include "failover/restart/hand_over.h"
#include "failover/restart/maintenance.h"
#include "failover/fence/postmaster_status.h"
#include "failover/restart/restart.h"
#include "failover/round.h"
#include "failover/fence/sessions.h"
#include "failover/settings/tls_reload.h"
#include "guc.h"
#include "shmem/corruption_report.h"
#include "shmem/events.h"
#include "shmem/leader_lease.h"
#include "shmem/log_ring.h"
#include "shmem/shared.h"
#include "shmem/watch.h"
#include "store/store_release.h"
#include "failover/fence/catalog_locks.h"
#include "worker/crash_exit.h"
#include "worker/data_directory.h"
#include "query/query.h"
#include "worker/disk_reserve.h"
#include "worker/engine_settings.h"
#include "worker/jvm.h"
#include "probe/log_progress.h"
#include "worker/orphaned_requests.h"
#include "probe/probe.h"
#include "worker/process_limits.h"
#include "worker/protect_buffers.h"
#include "query/reserved_worker.h"
#include "worker/restart_backoff.h"
#include "failover/background/signals.h"
#include "worker/worker.h"

#define TICK_MS			 100
#define FAILOVER_TICK_MS 5

#define STOP_REQUESTED "stop requested"

/* Interval for returning free memory to the kernel. */
#define TRIM_INTERVAL_NS (10 * PGRAFT_NS_PER_S)

/* How long the server counts as accepting connections without another check. */
#define ACCEPTING_NS PGRAFT_NS_PER_S

/* After this time, a start counts as successful. */
#define STABLE_NS (60 * PGRAFT_NS_PER_S)

/* ---------- status page ---------- */

static void
set_state(PgraftWorkerState state)
{
	/* status.c reads the state, and then its message. */
	PGRAFT_WRITE(pgraft_status()->worker_state, state);
}

static void
set_error(const char *reason)
{
	PgraftStatus *status = pgraft_status();

	strlcpy(status->message, reason, sizeof(status->message));
	set_state(PGRAFT_WORKER_ERROR);
	ereport(WARNING, (errmsg("pgraft engine is not running: %s", reason)));
}

static void
heartbeat(void)
{
	pgraft_status()->heartbeat_ns = pgraft_boottime();
}

/*
 * For the engine's health pages.  There can be thousands of rounds per second,
 * so this does not always read the file again.
 */
static void
update_accepting(void)
{
	PgraftStatus *status = pgraft_status();
	int64 now = pgraft_boottime();

	if (now - status->accepting_ns >= ACCEPTING_NS)
		status->accepting_ns = pgraft_server_accepts_connections() ? now : 0;
}

/* ---------- events ---------- */

/* Reason of a regular exit, or NULL. */
static const char *exit_reason = NULL;

/* An event has already reported why the engine is not running. */
static bool failure_reported = false;

static void
report_exit(void)
{
	PgraftStatus *status = pgraft_status();
	const char *reason = pgraft_crash_reason();

	if (reason == NULL && exit_reason != NULL)
		pgraft_event_report(PGRAFT_EVENT_WORKER_STOPPED, "%s", exit_reason);
	else if (reason != NULL)
		pgraft_event_report(PGRAFT_EVENT_WORKER_CRASHED, "%s", reason);
	else if (failure_reported)
		return;
	else if (status->worker_state == PGRAFT_WORKER_ERROR)
		pgraft_event_report(PGRAFT_EVENT_WORKER_CRASHED, "%s", status->message);
	else
		pgraft_event_report(PGRAFT_EVENT_WORKER_CRASHED, "the process exited");
}

/* ---------- start and exit ---------- */

/* before_shmem_exit callback */
static void
worker_exits(int code, Datum argument)
{
	PgraftStatus *status = pgraft_status();
	bool had_lease = pgraft_leader_lease_term() != 0;

	status->lease_expiry_ns = 0;
	status->store_generation = 0;
	pg_atomic_write_u32(&pgraft_shared->worker_procno, PG_UINT32_MAX);
	/*
	 * If the engine did not start, its message remains visible. Other messages,
	 * for example about a reload, are not the reason of the exit. After a
	 * crash, save_reason() writes the reason after this.
	 */
	if (status->worker_state != PGRAFT_WORKER_ERROR)
	{
		status->message[0] = '\0';
		set_state(PGRAFT_WORKER_STOPPED);
	}
	status->worker_pid = 0;
	pg_memory_barrier();
	pgraft_requests_wake_all();
	pgraft_events_drain(true);
	/* A stopped engine cannot report that its lease expired, so the worker does. */
	if (pgraft_event_lease_reported())
		pgraft_event_report(PGRAFT_EVENT_LEADER_LEASE_LOST,
							had_lease ? "the worker stopped" : "the lease expired before the worker stopped");
	report_exit();
	/* Programs of the engine can hang, and nothing else would end them.  The worker leads its process group. */
	(void) kill(-MyProcPid, SIGTERM);
}

/* The postmaster ends this process, so the engine has not failed. */
static void
quit(int status)
{
	pgraft_backoff_interrupted();
	pgraft_end_process(status);
}

/* Resets the status that the previous worker has left. */
static void
worker_starts(int starts)
{
	PgraftStatus *status = pgraft_status();

	status->lease_expiry_ns = 0;
	pg_memory_barrier();
	status->lease_term = 0;
	status->store_generation = 0;
	/*
	 * A process that reads the new epoch must not read a generation of an
	 * earlier worker.
	 */
	pg_memory_barrier();
	status->worker_epoch++;
	pg_atomic_write_u64(&pgraft_shared->corrupt_generation, 0);
	status->revision = -1;
	status->accepting_ns = 0;
	status->sequence += status->sequence & 1;
	/* Keep the error of the previous worker visible until an engine runs. */
	if (starts == 0 || status->worker_state != PGRAFT_WORKER_ERROR)
		set_state(PGRAFT_WORKER_INITIALIZING);
	heartbeat();
	status->worker_pid = MyProcPid;
	pg_atomic_write_u32(&pgraft_shared->worker_procno, (uint32) PGRAFT_MY_PROCNO);
	before_shmem_exit(worker_exits, (Datum) 0);
	pgraft_requests_fail_orphaned();
	if (pgraft_failover_enabled && pgraft_failover()->role == PGRAFT_SERVER_PRIMARY)
		pgraft_hand_over_reset();
}

/* ---------- main loop ---------- */

/* Waits while no engine is running. Exits if a stop is requested. */
static void
pause_without_engine(int64 ms)
{
	int64 until = pgraft_boottime() + ms * PGRAFT_NS_PER_MS;

	while (pgraft_boottime() < until)
	{
		heartbeat();
		pgraft_requests_reject("The pgraft engine is not running.");
		if (pgraft_failover_enabled)
		{
			pgraft_guard_maintain();
			pgraft_sessions_end_expired();
			pgraft_catalog_locks_round();
		}
		if (ShutdownRequestPending)
			exit_reason = STOP_REQUESTED;
		if (ShutdownRequestPending || pgraft_crash_pending())
			pgraft_crash_exit();
		pgraft_wait_latch(TICK_MS);
	}
}

/*
 * Reports why the engine is not running, and exits after a delay. The
 * postmaster then restarts the worker.
 */
PGRAFT_NORETURN static void
fail(const char *reason, int starts)
{
	set_error(reason);
	if (!pgraft_event_is_last(PGRAFT_EVENT_ENGINE_FAILED, reason))
		pgraft_event_report(PGRAFT_EVENT_ENGINE_FAILED, "%s", reason);
	failure_reported = true;
	pause_without_engine(Max(pgraft_backoff_pause_ms(starts + 1), 1000));
	pgraft_crash_exit();
}

/*
 * The default of sync_replication_slots depends on hot_standby_feedback; see settings.c.  If
 * that has changed further down in the files, the next reload takes it into account.
 */
static void
reload(void)
{
	bool feedback = hot_standby_feedback;

	ConfigReloadPending = false;
	pgraft_tls_reload_assume();
	ProcessConfigFile(PGC_SIGHUP);
	pgraft_config_reloaded();
	if (pgraft_failover_enabled && hot_standby_feedback != feedback)
		kill(PostmasterPid, SIGHUP);
	pgraft_jvm_reload(pgraft_engine_settings());
	pgraft_maintenance_reloaded();
}

/*
 * Returns free memory to the kernel. The JVM's start and its compiler leave
 * tens of megabytes in the C library, which would keep them.
 */
static void
trim_memory(int64 *due)
{
	int64 now = pgraft_boottime();

	if (now < *due)
		return;
	*due = now + TRIM_INTERVAL_NS;
	(void) malloc_trim(0);
}

/* Runs the main loop until the engine has stopped or the worker must exit. */
static void
serve(void)
{
	int64 started = pgraft_boottime();
	int64 trim_due = started + TRIM_INTERVAL_NS;
	bool stable = false;
	bool stopping = false;

	for (;;)
	{
		PgraftTick tick;
		bool urgent;

		heartbeat();
		update_accepting();
		if (ConfigReloadPending)
			reload();
		if (pgraft_corruption_reported())
		{
			pgraft_corruption_note();
			set_error(psprintf("store \"%s/store/%lld\" is corrupted; it will be rebuilt from a snapshot and the log",
							   pgraft_data_directory(), (long long) pgraft_store_generation()));
			return;
		}
		if (ShutdownRequestPending && !stopping)
		{
			stopping = true;
			pgraft_crash_stopping();
			pgraft_jvm_shutdown();
			if (pgraft_hand_over_is_done() && pgraft_status()->leader_id != pgraft_status()->node_id)
			{
				/* This node does not lead.  The new primary waits until this process has exited. */
				exit_reason = STOP_REQUESTED;
				return;
			}
		}
		pgraft_watch_wake();
		pgraft_probe_see_wal();
		/* Before the tick, in which the engine looks for progress of the server. */
		urgent = pgraft_failover_enabled && pgraft_server_round();
		tick = pgraft_jvm_tick();
		pgraft_store_release_request();
		pgraft_events_drain(false);
		/* Sessions can keep a slow log busy for minutes.  The messages wait, unless this round is the last. */
		if (tick == PGRAFT_TICK_FAILED || tick == PGRAFT_TICK_STOPPED ||
			(pgraft_log_is_pending() && !pgraft_log_is_full()))
			pgraft_log_drain();
		if (tick == PGRAFT_TICK_FAILED)
			return;
		if (tick == PGRAFT_TICK_STOPPED)
		{
			exit_reason = stopping ? STOP_REQUESTED : "restart to apply new settings or a recovery";
			pgraft_backoff_reset();
			return;
		}
		if (!stable && pgraft_boottime() - started > STABLE_NS && pgraft_status()->worker_state != PGRAFT_WORKER_ERROR)
		{
			stable = true;
			pgraft_backoff_reset();
		}
		if (pgraft_failover_enabled)
		{
			pgraft_catalog_locks_round();
			pgraft_reserved_worker_round();
			pgraft_checkpoint_round();
		}
		urgent |= pgraft_query_round();
		trim_memory(&trim_due);
		pgraft_disk_reserve_keep();
		MemoryContextReset(CurrentMemoryContext);
		pgraft_wait_latch(urgent ? FAILOVER_TICK_MS : TICK_MS);
	}
}

void
pgraft_worker_main(Datum argument)
{
	const char *reason;
	int starts;
	int pause;

	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	pgraft_signals_prepare(quit);
	BackgroundWorkerUnblockSignals();
	pgraft_backoff_space_starts();
	CurrentMemoryContext = AllocSetContextCreate(TopMemoryContext, "pgraft worker", ALLOCSET_DEFAULT_SIZES);

	pgraft_crash_prepare();
	reason = pgraft_data_directory_prepare();
	starts = reason == NULL ? pgraft_backoff_begin() : 0;
	worker_starts(starts);
	if (reason != NULL)
		fail(reason, starts);
	if (pgraft_failover_enabled && pgraft_fallback_worker_starts(pgraft_status()->message))
		pgraft_restart_demote();

	pause = pgraft_backoff_pause_ms(starts);
	if (pause > 0)
	{
		ereport(WARNING, (errmsg("pgraft engine failed %d times in a row; next start in %d s", starts, pause / 1000)));
		set_state(PGRAFT_WORKER_ERROR);
		if (pgraft_status()->message[0] == '\0')
			snprintf(pgraft_status()->message, sizeof(pgraft_status()->message),
					 "the engine failed %d times in a row; check the server log", starts);
		pgraft_event_report(PGRAFT_EVENT_ENGINE_FAILED, "the engine failed %d times in a row; next start in %d s",
							starts, pause / 1000);
		pause_without_engine(pause);
	}

	pgraft_event_report(PGRAFT_EVENT_WORKER_STARTED, "process %d, start %lld of this server", MyProcPid,
						(long long) pgraft_status()->worker_epoch);
	reason = pgraft_process_limits_check();
	if (reason != NULL)
		fail(reason, starts);
	pgraft_protect_buffers();
	pgraft_crash_watch(starts);
	reason = pgraft_jvm_create(starts < 2);
	if (reason == NULL)
		reason = pgraft_jvm_boot(pgraft_engine_settings());
	if (reason != NULL)
	{
		pgraft_log_drain();
		fail(reason, starts);
	}
	pgraft_crash_started();
	serve();
	pgraft_crash_exit();
}

/* ---------- registration ---------- */

/* Called while the library is preloaded. */
void
pgraft_worker_register(void)
{
	BackgroundWorker worker = {.bgw_name = "pgraft",
							   .bgw_type = "pgraft",
							   .bgw_flags = BGWORKER_SHMEM_ACCESS,
							   .bgw_start_time = BgWorkerStart_PostmasterStart,
							   .bgw_restart_time = 0,
							   .bgw_library_name = "pgraft",
							   .bgw_function_name = "pgraft_worker_main"};

	RegisterBackgroundWorker(&worker);
	pgraft_backoff_install();
}
