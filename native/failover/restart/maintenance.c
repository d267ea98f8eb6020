/*
 * maintenance.c
 *	  Reloads and restarts that the engine requests for the configuration of the cluster.
 *
 * The engine writes the files (org.pgraft.database.config), and decides when a server
 * restarts.  A standby first lets the poolers finish their transactions.  A primary
 * restarts in hand_over.c.
 *
 * Threads: the postmaster during the start, then the worker's main thread.  Locks: none.
 */
#include "prelude.h"

#include <signal.h>
#include <unistd.h>

#include "utils/timestamp.h"

#include "failover/restart/maintenance.h"
#include "failover/fence/poolers.h"
#include "failover/restart/programs.h"
#include "failover/restart/restart.h"
#include "failover/settings/setting_list.h"
#include "failover/restart/start_check.h"
#include "shmem/shared.h"

/*
 * A standby that starts may have missed a change.  If it finds no leader within this time, it
 * serves reads nevertheless.  The time is shorter if it has never had such a configuration.
 */
#define CLOSED_NS				 (10 * PGRAFT_NS_PER_S)
#define CLOSED_WITHOUT_CONFIG_NS (4 * PGRAFT_NS_PER_S)

/* The last request for which the postmaster was signaled. */
static int64 reloads_begun = 0;

/* Called in the postmaster when it has created the shared memory. */
void
pgraft_maintenance_start(void)
{
	PgraftMaintenance *maintenance = &pgraft_failover()->maintenance;

	maintenance->limits_wal = PG_INT64_MAX;
	if (pgraft_failover()->readable)
		maintenance->closed_until_ns =
			pgraft_boottime() + (access(PGRAFT_CLUSTER_FILE, F_OK) == 0 ? CLOSED_NS : CLOSED_WITHOUT_CONFIG_NS);
}

/* Looks at the installed programs once per second, or at once. */
static bool
needs_restart(bool at_once)
{
	static int64 due_ns = 0;
	static bool replaced = false;
	int64 now = pgraft_boottime();

	if (at_once || now >= due_ns)
	{
		replaced = pgraft_programs_replaced();
		due_ns = now + PGRAFT_NS_PER_S;
	}
	return replaced || pgraft_setting_list_needs_restart();
}

/* Called in each round of the worker, before its report. */
void
pgraft_maintenance_round(void)
{
	PgraftMaintenance *maintenance = &pgraft_failover()->maintenance;
	int64 wanted = PGRAFT_READ(maintenance->reloads_wanted);

	/* The decision of an earlier engine is obsolete. */
	static bool first = true;

	if (first)
		maintenance->restart_wanted = 0;
	first = false;

	maintenance->started = PgStartTime;
	maintenance->restart_pending = needs_restart(false);
	if (wanted != reloads_begun && wanted != maintenance->reloads_done && kill(PostmasterPid, SIGHUP) == 0)
		reloads_begun = wanted;
}

/* Called when the worker has read the files, and has passed the settings to the engine. */
void
pgraft_maintenance_reloaded(void)
{
	PgraftMaintenance *maintenance = &pgraft_failover()->maintenance;

	if (reloads_begun <= maintenance->reloads_done)
		return;
	maintenance->restart_pending |= needs_restart(true);
	maintenance->limits_wal = PG_INT64_MAX;
	pg_write_barrier();
	maintenance->reloads_done = reloads_begun;
}

/* Called in each round of a standby that is not being stopped.  Returns true while it prepares a restart. */
bool
pgraft_maintenance_restart_standby(bool wanted)
{
	static bool requested = false;
	const PgraftFailover *failover = pgraft_failover();

	if (requested)
		return false;
	if (!wanted || PGRAFT_PREVENTS_START(failover->problem))
	{
		pgraft_poolers_resume();
		return false;
	}
	if (!pgraft_start_check_is_pending() && pgraft_poolers_drain())
	{
		ereport(LOG, (errmsg("restarting this server, as the cluster has requested")));
		pgraft_restart_request();
		requested = true;
	}
	return true;
}
