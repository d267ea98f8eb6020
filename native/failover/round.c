/*
 * round.c
 *	  Makes the server do what the engine has decided about failover.
 *
 * In each round, the worker reports the state of the server to the engine, and
 * compares it with what the server shall do; see pgraft_server_round() at the end.
 * Nothing is queued, so a restart of the worker loses nothing.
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
#include "access/xlogrecovery.h"
#include "replication/slot.h"
#include "replication/walreceiver.h"
#include "storage/fd.h"

#include "failover/wal/archive.h"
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
#include "failover/report.h"
#include "failover/round.h"
#include "failover/fence/sessions.h"
#include "failover/settings/settings.h"
#include "failover/wal/slot_sync.h"
#include "failover/wal/slots.h"
#include "failover/restart/standby.h"
#include "failover/restart/start_check.h"
#include "failover/wal/spare_segments.h"
#include "failover/wal/timeline.h"
#include "failover/wal/unused_slots.h"
#include "shmem/shared.h"

/* What a server promises until there is a primary; see FailoverState.java. */
#define BEFORE_FIRST_PRIMARY 1

/* About one second. */
#define URGENT_ROUNDS_MAX 200

/* What a round reads at its start. */
typedef struct Round
{
	int64 word; /* PgraftFailover.action */
	int64 promised;
	PgraftFailoverAction action;
	bool restart_planned;
	bool standby;
} Round;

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
static void
fence_failed(PgraftFailover *failover)
{
	failover->readable = 0;
	pgraft_receiver_end();
}

/* Restarts the server, if it would start again. */
static void
restart(const PgraftFailover *failover)
{
	if (PGRAFT_PREVENTS_START(failover->problem) || pgraft_start_check_is_pending())
		return;
	if (failover->role == PGRAFT_SERVER_STANDBY)
		pgraft_restart_request();
	else
		pgraft_restart_demote();
}

static bool
catches_up(const PgraftFailover *failover, PgraftFailoverAction action)
{
	return action == PGRAFT_FAILOVER_FOLLOW && PGRAFT_READ(failover->catch_up) != 0;
}

/* See act(). */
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

/* See act(). */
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

/* ---------- phases of a round ---------- */

static Round
read_order(PgraftFailover *failover)
{
	Round round = {.standby = RecoveryInProgress()};

	round.promised = PGRAFT_READ(failover->promised);
	round.word = PGRAFT_READ(failover->action);
	/* The engine writes the epoch first, and the action of an earlier epoch is obsolete. */
	round.action = round.word >> 8 == round.promised ? round.word & 0xFF : PGRAFT_FAILOVER_NONE;
	if (round.promised == PGRAFT_NO_CLUSTER && pgraft_standby_own_primary() == NULL)
		round.action = PGRAFT_FAILOVER_NONE;
	round.restart_planned = PGRAFT_READ(failover->maintenance.restart_wanted) != 0;
	return round;
}

static void
observe(PgraftFailover *failover, const Round *round)
{
	PgraftFailoverAction action = round->action;
	bool restarting =
		round->restart_planned || action == PGRAFT_FAILOVER_RESTART || (hands_over(action) && failover->stopping == 0);

	failover->problem = pgraft_find_problem(round->standby, restarting);
	pgraft_report(failover, round->standby,
				  pgraft_files_are_complete(!round->standby || action == PGRAFT_FAILOVER_FOLLOW));
	pgraft_replay_name_delay(failover->role == PGRAFT_SERVER_STANDBY && !pgraft_delay_is_used() &&
								 (failover->kept_promise < round->promised || catches_up(failover, action)),
							 failover->role == PGRAFT_SERVER_STANDBY && action == PGRAFT_FAILOVER_PROMOTE);
	if (action == PGRAFT_FAILOVER_INSPECT)
		inspect_unreadable(failover, round->promised);
}

/* Keeps sessions and subscribers from data that they must not see. */
static void
fence(PgraftFailover *failover, const Round *round)
{
	pgraft_sessions_end_expired();
	if (!round->standby || round->action == PGRAFT_FAILOVER_PROMOTE)
		pgraft_logical_slots_invalidate();
	update_readable(failover, round->standby, round->promised, round->action);
}

/* Once per second, and at once for new members, which cannot stream without their slots. */
static void
maintain_wal(const PgraftFailover *failover, const Round *round)
{
	static int64 due = 0;

	if (pgraft_slots_peers_changed())
		due = 0;
	if (!failover->promotable || pgraft_boottime() <= due)
		return;
	(void) attempt(pgraft_slots_maintain, round->action == PGRAFT_FAILOVER_FOLLOW);
	(void) attempt(pgraft_unused_slots_check, 0);
	if (!round->standby)
		(void) attempt(pgraft_archive_check, 0);
	if (!round->standby && round->action == PGRAFT_FAILOVER_NONE)
		(void) attempt(pgraft_limits_announce, 0);
	due = pgraft_boottime() + PGRAFT_NS_PER_S;
}

/* Takes the next step of the action, or of a requested stop.  Returns true if another one is due soon. */
static bool
act(PgraftFailover *failover, const Round *round)
{
	bool stops = pgraft_restart_may_stop();
	bool pending;

	if (round->standby)
	{
		pending = standby_round(failover, round->promised, round->action);
		/* A standby that waits for poolers must not be elected meanwhile. */
		if (stops && (round->action != PGRAFT_FAILOVER_FOLLOW || pgraft_poolers_drain()))
			pgraft_restart_stop((int) failover->stopping);
		pending |= failover->stopping != 0 || pgraft_maintenance_restart_standby(round->restart_planned);
	}
	else
		pending = primary_round(failover, round->action);
	pgraft_poolers_round();
	if (!pending)
		pgraft_spare_segments_remove_one();
	/* From the moment at which poolers pause, clients wait. */
	return is_urgent(pending, round->word ^ failover->closing ^ pgraft_pooler_page()->closing_ns);
}

/*
 * Returns true if the next round is due soon, because the server has not yet
 * done what it shall do.
 */
bool
pgraft_server_round(void)
{
	PgraftFailover *failover = pgraft_failover();
	Round round;

	pgraft_guard_maintain();
	pgraft_maintenance_round();
	round = read_order(failover);
	observe(failover, &round);
	if (failover->role == PGRAFT_SERVER_FAILED)
		fence_failed(failover);
	else
	{
		fence(failover, &round);
		maintain_wal(failover, &round);
	}
	if (round.action == PGRAFT_FAILOVER_RESTART)
		restart(failover);
	else if (failover->role != PGRAFT_SERVER_FAILED)
		return act(failover, &round);
	return false;
}
