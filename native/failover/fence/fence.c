/*
 * fence.c
 *	  Clients are served only while this server may act as the primary.
 *
 * A primary has a lease, which the engine renews.  When it has expired, another
 * server can be the primary.  So each session checks the lease before it starts a
 * statement (sessions.c), before a commit, and before it reports a commit
 * (commit.c).
 *
 * A short gap is a pause, not an outage: sessions wait until pgraft.fence_wait has
 * passed since the lease expired.  After that, they end at once, so that their
 * clients connect to another server.  The engine ends this wait if it finds that the
 * other members can replace this server.  If the engine does not run, the wait goes on,
 * because the others then wait for it, too.
 *
 * A server that was promoted serves clients when enough standbys have the end of
 * its recovery.  A standby serves them when its WAL was compared with that of the
 * primary.  Neither has an expired lease, so each session waits on its own.
 *
 * Threads: a session's only thread, and the worker's main thread for
 * pgraft_fence_lease_deadline().  Locks: none.
 */
#include "prelude.h"

#include "access/xlog.h"
#include "replication/walsender.h"
#include "storage/pmsignal.h"

#include "failover/fence/fence.h"
#include "failover/fence/postmaster_status.h"
#include "guc.h"
#include "shmem/shared.h"
#include "shmem/status.h"

#define CHECK_MS 20

/* When this session found the fence closed; 0 if it was open the last time. */
static int64 closed_since = 0;

/* Whether this session creates the statistics for which the others wait. */
bool pgraft_fence_analyzes = false;

/* Whether this process serves a client.  WAL senders of standbys do not. */
bool
pgraft_is_client(void)
{
	return MyProcPort != NULL && (!am_walsender || am_db_walsender);
}

/* See maintenance.c. */
static bool
awaits_configuration(const PgraftFailover *failover)
{
	return PGRAFT_READ(failover->maintenance.configured) == 0 &&
		   pgraft_boottime() < PGRAFT_READ(failover->maintenance.closed_until_ns);
}

/* Returns true if a commit may be acknowledged now. */
bool
pgraft_fence_is_open(void)
{
	const PgraftFailover *failover = pgraft_failover();
	int64 epoch;

	/* After the death of the postmaster, no commit waits for standbys any more. */
	if (!PostmasterIsAlive())
		return false;
	if (RecoveryInProgress())
		return PGRAFT_READ(failover->readable) != 0 && PGRAFT_READ(failover->evicting) == 0 &&
			   !awaits_configuration(failover);
	if (PGRAFT_READ(failover->maintenance.analyzing) != 0 && !pgraft_fence_analyzes)
		return false;
	/* The epoch first: FailoverPage.renewLease() clears the expiry before it changes the epoch. */
	epoch = PGRAFT_READ(failover->lease_epoch);
	return epoch != 0 && epoch == (int64) GetWALInsertionTimeLine() && epoch == PGRAFT_READ(failover->admitted_epoch) &&
		   pgraft_boottime() < PGRAFT_READ(failover->lease_expiry_ns);
}

/* Returns true if a statement or a commit may start now. */
bool
pgraft_fence_admits(void)
{
	if (PGRAFT_READ(pgraft_failover()->closing) != 0 || !pgraft_fence_is_open())
		return false;
	closed_since = 0;
	return true;
}

/*
 * Returns the time until which sessions wait for the renewal of the primary lease,
 * or 0 if no lease of this server has expired.
 */
int64
pgraft_fence_lease_deadline(void)
{
	const PgraftFailover *failover = pgraft_failover();
	int64 expiry = PGRAFT_READ(failover->lease_expiry_ns);

	if (RecoveryInProgress() || expiry == 0 || expiry > pgraft_boottime() ||
		PGRAFT_READ(failover->lease_epoch) != (int64) GetWALInsertionTimeLine())
		return 0;
	if (expiry == PGRAFT_READ(failover->lost_lease_ns))
		return expiry;
	return expiry + pgraft_fence_wait_ms * PGRAFT_NS_PER_MS;
}

/* Waits until statements may start.  Returns false if that takes too long. */
bool
pgraft_fence_wait(void)
{
	while (!pgraft_fence_admits())
	{
		int64 now = pgraft_boottime();
		int64 deadline = pgraft_fence_lease_deadline();

		if (closed_since == 0)
			closed_since = now;
		if (deadline == 0)
			deadline = closed_since + pgraft_fence_wait_ms * PGRAFT_NS_PER_MS;
		if (now >= deadline || PGRAFT_READ(pgraft_failover()->closing) != 0)
			return false;
		CHECK_FOR_INTERRUPTS();
		pgraft_wait_latch(CHECK_MS);
	}
	return true;
}

static const char *
reason(void)
{
	const PgraftFailover *failover = pgraft_failover();

	if (RecoveryInProgress() && PGRAFT_READ(failover->evicting) != 0)
		return "A change of the primary waits for the replay of this standby, and sessions have blocked it.";
	if (RecoveryInProgress() && PGRAFT_READ(failover->readable) != 0)
		return "This standby has just started, and does not have the current configuration of the cluster yet.";
	if (RecoveryInProgress())
		return "This standby has not yet been compared with the primary, or does not have its data.";
	if (PGRAFT_READ(failover->closing) != 0)
		return "This server is handing over to another server, or is being stopped.";
	if (PGRAFT_READ(failover->maintenance.analyzing) != 0)
		return "This server creates statistics after a major upgrade.";
	if (pgraft_fence_lease_deadline() != 0)
		return "The primary lease has expired, so another server can be the primary.";
	if (PGRAFT_READ(failover->lease_epoch) != (int64) GetWALInsertionTimeLine())
		return "This server has not received a primary lease since its promotion.";
	return "Too few standbys have received the end of this server's recovery.";
}

/*
 * Ends this session, so that its client connects to another server.  A client whose
 * login has failed does not learn the addresses that the cause can contain.
 */
void
pgraft_fence_refuse(bool authenticated)
{
	const char *obstacle = authenticated ? pgraft_worker_waits() : NULL;

	/* Another connection string does not help if the cause is, for example, a wrong secret. */
	if (obstacle != NULL)
		ereport(FATAL,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg("terminating connection because this server is fenced"),
				 errdetail_internal("%s", obstacle),
				 errhint("If no other server accepts connections, remove this cause. Look for more details in the "
						 "server log.")));
	ereport(FATAL, (errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg("terminating connection because this server is fenced"),
					errdetail("%s", reason()),
					errhint("Connect again, with a connection string that lists all servers. "
							"To read this server nevertheless, a superuser can set pgraft.fence_reads to off.")));
}

/*
 * Called before a statement and before a commit.  Waits until it may start.  Raises
 * an error if this server is handing over, and ends the session if the wait takes
 * too long.
 *
 * A background worker has no client that could use another server.  It waits until this
 * server continues as the primary, or restarts.
 */
void
pgraft_fence_pass(void)
{
	/* The wait has no limit in background workers, and can end with an error. */
	Assert(CritSectionCount == 0);
	while (MyProcPort == NULL)
	{
		if (pgraft_fence_admits())
			return;
		CHECK_FOR_INTERRUPTS();
		/* The worker's own handler of SIGTERM may only set a flag. */
		if (!pgraft_server_accepts_connections())
			ereport(FATAL, (errcode(ERRCODE_ADMIN_SHUTDOWN),
							errmsg("terminating background worker because the server is being stopped")));
		pgraft_wait_latch(CHECK_MS);
	}
	if (pgraft_fence_wait())
		return;
	/* Drivers repeat the transaction after this SQLSTATE.  A conflict lacks this name. */
	if (PGRAFT_READ(pgraft_failover()->closing) != 0)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE), errmsg("this server is handing over to another server"),
				 err_generic_string(PG_DIAG_CONSTRAINT_NAME, "pgraft_switchover"),
				 errhint("Retry the transaction. Connect again if the connection was closed.")));
	pgraft_fence_refuse(true);
}
