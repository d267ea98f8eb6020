/*
 * round.c
 *	  Makes the server do what the engine has decided about failover.
 *
 * In each round, the worker reports the state of the server to the engine, and
 * compares it with what the server shall do.  Nothing is queued, so a restart of
 * the worker loses nothing.
 *
 * Every start is a start as a standby.  Only the engine promotes a server, and a
 * promoted server that restarts needs another promotion.
 *
 * Threads: the postmaster during the start, then the worker's main thread.
 * Locks: none; see also slots.c.
 */
#include "prelude.h"

#include <signal.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "replication/slot.h"
#include "replication/walreceiver.h"
#include "storage/fd.h"

#include "failover/wal/archive.h"
#include "failover/settings/config_files.h"
#include "failover/wal/delay.h"
#include "failover/files.h"
#include "failover/settings/guard.h"
#include "failover/restart/hand_over.h"
#include "failover/settings/limits.h"
#include "failover/wal/logical_slots.h"
#include "failover/restart/maintenance.h"
#include "failover/restart/offline.h"
#include "failover/fence/poolers.h"
#include "failover/fence/quorum.h"
#include "failover/wal/receiver.h"
#include "failover/restart/recovery.h"
#include "failover/wal/replay.h"
#include "failover/restart/restart.h"
#include "failover/round.h"
#include "failover/fence/sessions.h"
#include "failover/settings/settings.h"
#include "failover/wal/slot_sync.h"
#include "failover/wal/slots.h"
#include "failover/restart/standby.h"
#include "failover/restart/start_check.h"
#include "failover/status_columns.h"
#include "failover/wal/spare_segments.h"
#include "failover/wal/timeline.h"
#include "failover/wal/unused_slots.h"
#include "shmem/shared.h"

/* What a server promises until there is a primary; see FailoverState.java. */
#define BEFORE_FIRST_PRIMARY 1

/* About one second. */
#define URGENT_ROUNDS_MAX 200

static shmem_startup_hook_type previous_startup_hook = NULL;

/* ---------- start ---------- */

/* Runs in the postmaster, at its start and after a crash of a process. */
static void
start_as_standby(void)
{
	if (previous_startup_hook)
		previous_startup_hook();
	if (IsUnderPostmaster)
		return;
	if (!IsPostmasterEnvironment)
	{
		/* Single-user mode, in which operators repair a stopped server.  It has no clients. */
		pgraft_guard_suspend();
		return;
	}
	pgraft_failover()->role = PGRAFT_SERVER_STANDBY;
	/* A promotion that was requested before a crash must not happen now. */
	RemovePromoteSignalFiles();
	pgraft_recovery_watch();
	pgraft_standby_start();
	pgraft_delay_start();
	pgraft_guard_suspend();
	/* A former primary can have commits that no other server has, and a new server has no data. */
	pgraft_failover()->readable = pgraft_offline_was_standby() && pgraft_failover()->own_wal == 0;
	pgraft_maintenance_start();
}

/* Called while the library is preloaded. */
void
pgraft_server_install(void)
{
	previous_startup_hook = shmem_startup_hook;
	shmem_startup_hook = start_as_standby;
	pgraft_restart_install();
	pgraft_guard_install();
	pgraft_recovery_install(pgraft_restart_demote);
	pgraft_settings_force();
	pgraft_limits_raise();
	pgraft_receiver_install();
	pgraft_slots_install();
}

/* ---------- report ---------- */

/* Returns the start of the oldest WAL file.  Reads the directory only after files were removed. */
static int64
oldest_wal(void)
{
	static XLogSegNo removed = PG_UINT64_MAX;
	static XLogSegNo oldest;
	DIR *directory;
	struct dirent *file;

	if (removed == XLogGetLastRemovedSegno())
		return (int64) (oldest * wal_segment_size);
	removed = XLogGetLastRemovedSegno();
	oldest = PG_UINT64_MAX;
	directory = AllocateDir(XLOGDIR);
	while ((file = ReadDirExtended(directory, XLOGDIR, LOG)) != NULL)
	{
		TimeLineID timeline;
		XLogSegNo segment;

		if (!IsXLogFileName(file->d_name))
			continue;
		XLogFromFileName(file->d_name, &timeline, &segment, wal_segment_size);
		oldest = Min(oldest, segment);
	}
	FreeDir(directory);
	/* The file may still be there, because it is removed a moment later. */
	if (removed != 0)
		oldest = Max(oldest, removed + 1);
	return (int64) (oldest * wal_segment_size);
}

/*
 * Checks the configuration files for the next reload or start.  After a syntax error or
 * an unknown name, PostgreSQL ignores all settings, and a new primary could not change
 * its quorum; see quorum.c.  "error" is set only for PGRAFT_PROBLEM_PREVENTS_START.
 */
static PgraftServerProblem
find_config_problem(bool at_once, const char **error)
{
	ConfigVariable *settings;

	if (!pgraft_config_current(&settings, at_once))
		return PGRAFT_PROBLEM_INVALID_FILES;
	for (ConfigVariable *setting = settings; setting != NULL; setting = setting->next)
		if (strchr(setting->name, '.') == NULL && GetConfigOptionFlags(setting->name, true) == 0 &&
			GetConfigOption(setting->name, true, false) == NULL)
			return PGRAFT_PROBLEM_INVALID_FILES;
	if (!pgraft_guard_accepts(settings))
		return PGRAFT_PROBLEM_NO_FAILOVER;
	*error = pgraft_start_check(settings);
	return *error == NULL ? PGRAFT_PROBLEM_NONE : PGRAFT_PROBLEM_PREVENTS_START;
}

/* Checks the configuration files once per second, and when a trial start has ended. */
static PgraftServerProblem
find_problem(bool standby, bool restarting)
{
	static int64 due = 0;
	static PgraftServerProblem found = PGRAFT_PROBLEM_NONE;
	static char reported[1024] = "";
	bool tried = pgraft_start_check_round(restarting);

	if (tried || pgraft_boottime() > due)
	{
		PgraftServerProblem before = found;
		const char *error = "";

		/* The cache notices new or empty files only after seconds.  A restart must not rely on it. */
		found = find_config_problem(tried || restarting, &error);
		due = pgraft_boottime() + PGRAFT_NS_PER_S;
		if (found == PGRAFT_PROBLEM_INVALID_FILES && before != found)
			ereport(
				WARNING,
				(errcode(ERRCODE_CONFIG_FILE_ERROR), errmsg("the configuration files contain errors"),
				 errdetail("Until they are corrected, this server cannot work as a new primary, and does not restart."),
				 errhint("The view pg_file_settings shows the errors.")));
		if (found == PGRAFT_PROBLEM_NO_FAILOVER && before != found)
			ereport(WARNING,
					(errcode(ERRCODE_CONFIG_FILE_ERROR), errmsg("the configuration files turn off pgraft or failover"),
					 errdetail("This server is a member of a cluster, and would not start again."),
					 errhint("Add pgraft to shared_preload_libraries, and set pgraft.failover = on.")));
		/* There can be several errors, and each is shown when those before it are corrected. */
		if (found == PGRAFT_PROBLEM_PREVENTS_START && strncmp(error, reported, sizeof(reported) - 1) != 0)
			ereport(WARNING, (errcode(ERRCODE_CONFIG_FILE_ERROR),
							  errmsg("this server would not start again, because of an error in its configuration"),
							  errdetail_internal("%s", error),
							  errhint("Correct it. Until then, this server does not restart, so a switchover waits.")));
		strlcpy(reported, found == PGRAFT_PROBLEM_PREVENTS_START ? error : "", sizeof(reported));
	}
	if (found != PGRAFT_PROBLEM_NONE)
		return found;
	if (standby && pgraft_delay_needs_restart())
		return PGRAFT_PROBLEM_FORKED;
	return standby && pgraft_replay_needs_restart() ? PGRAFT_PROBLEM_LOW_LIMITS : PGRAFT_PROBLEM_NONE;
}

/*
 * Returns the end of a record that a crash cannot remove, or InvalidXLogRecPtr.
 * PostgreSQL flushes and sends WAL up to the end of a record or of a page.  In
 * the second case, the record can be incomplete.
 */
static XLogRecPtr
flushed_record(bool standby, TimeLineID timeline, XLogRecPtr replayed)
{
	TimeLineID flushed_timeline;
	XLogRecPtr flushed = standby ? GetWalRcvFlushRecPtr(NULL, &flushed_timeline) : GetFlushRecPtr(&flushed_timeline);

	/* A delayed standby can remove WAL that it has not replayed; see delay.c. */
	if (flushed_timeline != timeline || flushed % XLOG_BLCKSZ == 0 || pgraft_delay_is_used())
		flushed = InvalidXLogRecPtr;
	return standby ? Max(flushed, replayed) : flushed;
}

static void
report(PgraftFailover *failover, bool standby, bool complete)
{
	TimeLineID timeline;
	XLogRecPtr end;
	int64 flushed;
	int64 waited = PGRAFT_READ(failover->waited_epoch);
	bool failed = pgraft_recovery_has_failed();

	/* A server that ends its recovery has stopped streaming, so it keeps every promise. */
	if (failover->promoting != 0 && !WalRcvRunning())
		waited = PG_INT64_MAX;
	/*
	 * Everything was replayed before the WAL receiver waited.  In the other
	 * order, an election could use an end that is not final.
	 */
	pg_memory_barrier();
	if (standby)
		end = GetXLogReplayRecPtr(&timeline);
	else
	{
		end = GetXLogInsertRecPtr();
		timeline = GetWALInsertionTimeLine();
	}
	if (failed && timeline == 0)
		timeline = pgraft_recovery_timeline();
	/* A primary becomes a standby only by a restart, and keeps its timeline until then. */
	Assert(failover->role != PGRAFT_SERVER_PRIMARY ||
		   (!standby && failover->timeline == timeline && (XLogRecPtr) failover->wal_end <= end));
	/* FailoverPage.report() is the reader.  The number is already odd if the last worker has crashed here. */
	failover->report_sequence |= 1;
	pg_write_barrier();
	if (!standby && failover->role != PGRAFT_SERVER_PRIMARY)
		failover->first_record = (int64) GetFlushRecPtr(NULL);
	failover->role = failed ? PGRAFT_SERVER_FAILED : standby ? PGRAFT_SERVER_STANDBY : PGRAFT_SERVER_PRIMARY;
	failover->promotable = !failed && complete && (!standby || pgraft_replay_is_consistent());
	failover->replaying = !failed && standby && pgraft_replay_is_active();
	failover->system_id = (int64) GetSystemIdentifier();
	failover->timeline = timeline;
	failover->wal_end = (int64) end;
	flushed = (int64) flushed_record(standby, timeline, end);
	failover->flushed_wal = Max(failover->flushed_wal, flushed);
	pgraft_replay_report();
	failover->kept_promise = waited;
	failover->oldest_wal = oldest_wal();
	failover->receiving = standby && pgraft_receiver_hears();
	failover->worked |= failover->promotable && (failover->receiving || !standby);
	pgraft_status_columns(failover->status_columns, timeline, end);
	pgraft_delay_report();
	pgraft_logical_slots_report();
	failover->standbys_count = pgraft_slots_report(failover->standbys);
	pg_write_barrier();
	Assert(failover->report_sequence % 2 == 1);
	failover->report_sequence++;
}

/* ---------- actions ---------- */

/*
 * Calls a function that can raise an error, which would end the worker otherwise.
 * Returns false after an error.
 */
static bool
attempt(void (*function)(int64), int64 argument)
{
	MemoryContext context = CurrentMemoryContext;
	volatile bool succeeded = false;

	PG_TRY();
	{
		function(argument);
		succeeded = true;
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		EmitErrorReport();
		FlushErrorState();
		LWLockReleaseAll();
		if (MyReplicationSlot != NULL)
			ReplicationSlotRelease();
	}
	PG_END_TRY();
	return succeeded;
}

static bool
request_promotion(int64 epoch)
{
	FILE *file;

	if (!pgraft_guard_restore() || !attempt(pgraft_timeline_reserve, epoch))
		return false;
	/* A server must become the primary even if this fails. */
	(void) attempt(pgraft_archive_take_over, epoch);
	pgraft_offline_promoted();
	file = AllocateFile(PROMOTE_SIGNAL_FILE, "w");
	if (file == NULL || FreeFile(file) != 0)
	{
		ereport(WARNING, (errcode_for_file_access(), errmsg("could not create file \"%s\": %m", PROMOTE_SIGNAL_FILE)));
		return false;
	}
	ereport(LOG, (errmsg("this server was elected as the primary of epoch %lld", (long long) epoch)));
	kill(PostmasterPid, SIGUSR1);
	return true;
}

static void
promote(int64 epoch)
{
	static int64 requested = 0;
	static int64 retry_at = 0;

	if (requested != epoch && pgraft_boottime() >= retry_at)
	{
		retry_at = pgraft_boottime() + PGRAFT_NS_PER_S;
		if (request_promotion(epoch))
			requested = epoch;
	}
	/* The startup process could otherwise wait for wal_retrieve_retry_interval. */
	WakeupRecovery();
}

/*
 * Records that this server ends its recovery, as the engine has ordered.  From now
 * on, it can only become the primary of this epoch, or restart.
 *
 * If the order has changed before the trigger, timeline.c refuses the promotion.
 */
static void
check_promotion(PgraftFailover *failover, int64 epoch)
{
	if (failover->promoting == 0 && PromoteIsTriggered() &&
		PGRAFT_READ(failover->action) == (epoch << 8 | PGRAFT_FAILOVER_PROMOTE))
		failover->promoting = epoch;
}

/*
 * The engine names a primary only if this server has not diverged from it.  Before
 * the first primary, servers with user data can be read.
 *
 * A promotion changes nothing: a former primary can have commits that no standby has.
 */
static void
update_readable(PgraftFailover *failover, bool standby, int64 promised, PgraftFailoverAction action)
{
	if (action == PGRAFT_FAILOVER_FOLLOW ||
		(promised == BEFORE_FIRST_PRIMARY && failover->user_data == PGRAFT_USER_DATA_PRESENT))
		failover->readable = 1;
	else if (standby && (action == PGRAFT_FAILOVER_FENCE || action == PGRAFT_FAILOVER_RESTART))
		failover->readable = 0;
}

/*
 * The engine looks for user data with queries (UserDataCheck.java).  If all WAL was replayed,
 * but the server cannot be read, a crash has ended a transaction with many subtransactions.
 * Only users have such transactions.
 */
static void
inspect_unreadable(PgraftFailover *failover, int64 promised)
{
	if (failover->user_data != PGRAFT_USER_DATA_UNKNOWN || HotStandbyActive() || !failover->promotable ||
		failover->kept_promise < promised)
		return;
	ereport(LOG, (errmsg("this server has user data: its last transactions had many subtransactions")));
	failover->user_data = PGRAFT_USER_DATA_PRESENT;
}

/*
 * Recovery has failed.  The startup process can hold any lock, so this does little.
 * The WAL receiver must end, because the server no longer counts for commits.
 */
static bool
failed_round(PgraftFailover *failover, PgraftFailoverAction action)
{
	failover->readable = 0;
	pgraft_receiver_end();
	if (action == PGRAFT_FAILOVER_RESTART && !PGRAFT_PREVENTS_START(failover->problem) &&
		!pgraft_start_check_is_pending())
		pgraft_restart_demote();
	return false;
}

static bool
catches_up(const PgraftFailover *failover, PgraftFailoverAction action)
{
	return action == PGRAFT_FAILOVER_FOLLOW && PGRAFT_READ(failover->catch_up) != 0;
}

/* See pgraft_server_round(). */
static bool
standby_round(PgraftFailover *failover, int64 promised, PgraftFailoverAction action)
{
#if PG_VERSION_NUM >= 170000
	pgraft_slot_sync_end_old(promised);
#endif
	if (PGRAFT_READ(failover->kept_promise) < promised)
	{
		pgraft_receiver_end_old(promised);
		if (!pgraft_delay_is_used())
			pgraft_replay_complete();
		return true;
	}
	if (action == PGRAFT_FAILOVER_PROMOTE && failover->promotable)
	{
		promote(promised);
		check_promotion(failover, promised);
		/* Only now, because the postmaster would reload its files before it passes on the request. */
		if (failover->promoting != 0)
			pgraft_quorum_check();
		return true;
	}
	if (catches_up(failover, action))
		pgraft_replay_complete();
	return action == PGRAFT_FAILOVER_FOLLOW && !pgraft_receiver_keep_alive();
}

static bool
hands_over(PgraftFailoverAction action)
{
	return action == PGRAFT_FAILOVER_HAND_OVER || action == PGRAFT_FAILOVER_DRAIN;
}

/* See pgraft_server_round(). */
static bool
primary_round(PgraftFailover *failover, PgraftFailoverAction action)
{
	pgraft_quorum_check();
	pgraft_hand_over_write_record();
	if (action == PGRAFT_FAILOVER_STOP && failover->stopping != 0)
	{
		if (!pgraft_poolers_drain())
			return true;
		pgraft_restart_stop((int) failover->stopping);
	}
	pgraft_hand_over_round(hands_over(action));
	return hands_over(action) || failover->quorum_applied != failover->quorum_generation ||
		   PGRAFT_READ(failover->admitted_epoch) != failover->timeline;
}

/*
 * Whether the next round is due soon.  A server that cannot do what it shall do,
 * for example because the primary does not respond, must not use much CPU time.
 */
static bool
is_urgent(bool pending, int64 order)
{
	static int64 last_order = 0;
	static int rounds = 0;

	if (!pending || order != last_order)
		rounds = 0;
	last_order = order;
	return pending && rounds++ < URGENT_ROUNDS_MAX;
}

/*
 * Returns true if the next round is due soon, because the server has not yet
 * done what it shall do.
 */
bool
pgraft_server_round(void)
{
	static int64 slots_due = 0;
	bool pending;
	bool planned;
	bool stops;
	PgraftFailover *failover = pgraft_failover();
	bool standby = RecoveryInProgress();
	int64 promised = PGRAFT_READ(failover->promised);
	int64 word = PGRAFT_READ(failover->action);
	/* The engine writes the epoch first, and the action of an earlier epoch is obsolete. */
	PgraftFailoverAction action = word >> 8 == promised ? word & 0xFF : PGRAFT_FAILOVER_NONE;

	if (promised == PGRAFT_NO_CLUSTER && pgraft_standby_own_primary() == NULL)
		action = PGRAFT_FAILOVER_NONE;
	pgraft_guard_maintain();
	pgraft_maintenance_round();
	planned = PGRAFT_READ(failover->maintenance.restart_wanted) != 0;
	failover->problem = find_problem(standby, planned || action == PGRAFT_FAILOVER_RESTART ||
												  (hands_over(action) && failover->stopping == 0));
	report(failover, standby, pgraft_files_are_complete(!standby || action == PGRAFT_FAILOVER_FOLLOW));
	pgraft_replay_name_delay(failover->role == PGRAFT_SERVER_STANDBY && !pgraft_delay_is_used() &&
								 (failover->kept_promise < promised || catches_up(failover, action)),
							 failover->role == PGRAFT_SERVER_STANDBY && action == PGRAFT_FAILOVER_PROMOTE);
	if (failover->role == PGRAFT_SERVER_FAILED)
		return failed_round(failover, action);
	pgraft_sessions_end_expired();
	if (!standby || action == PGRAFT_FAILOVER_PROMOTE)
		pgraft_logical_slots_invalidate();
	update_readable(failover, standby, promised, action);
	if (action == PGRAFT_FAILOVER_INSPECT)
		inspect_unreadable(failover, promised);
	/* Until the slots of new members exist, these cannot stream. */
	if (pgraft_slots_peers_changed())
		slots_due = 0;
	if (failover->promotable && pgraft_boottime() > slots_due)
	{
		(void) attempt(pgraft_slots_maintain, action == PGRAFT_FAILOVER_FOLLOW);
		(void) attempt(pgraft_unused_slots_check, 0);
		if (!standby)
			(void) attempt(pgraft_archive_check, 0);
		if (!standby && action == PGRAFT_FAILOVER_NONE)
			(void) attempt(pgraft_limits_announce, 0);
		slots_due = pgraft_boottime() + PGRAFT_NS_PER_S;
	}
	if (action == PGRAFT_FAILOVER_RESTART)
	{
		if (PGRAFT_PREVENTS_START(failover->problem) || pgraft_start_check_is_pending())
			return false;
		if (standby)
			pgraft_restart_request();
		else
			pgraft_restart_demote();
		return false;
	}
	stops = pgraft_restart_may_stop();
	pending = standby ? standby_round(failover, promised, action) : primary_round(failover, action);
	/* A standby that waits for poolers must not be elected meanwhile. */
	if (standby && stops && (action != PGRAFT_FAILOVER_FOLLOW || pgraft_poolers_drain()))
		pgraft_restart_stop((int) failover->stopping);
	pending |= standby && (failover->stopping != 0 || pgraft_maintenance_restart_standby(planned));
	pgraft_poolers_round();
	if (!pending)
		pgraft_spare_segments_remove_one();
	/* From the moment at which poolers pause, clients wait. */
	return is_urgent(pending, word ^ failover->closing ^ pgraft_pooler_page()->closing_ns);
}
