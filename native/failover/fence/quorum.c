/*
 * quorum.c
 *	  The standbys that must flush a commit before it is acknowledged.
 *
 * The engine writes the quorum as a value of synchronous_standby_names to shared
 * memory.  Each process takes it over at its next reload, in the check hooks of
 * pgraft.failover and pgraft.name.  No configuration file changes, so nothing
 * remains when failover is turned off.
 *
 * A new quorum is in effect when every WAL sender and the checkpointer count by
 * it.  Only then does the worker record the end of the WAL that the new quorum
 * must flush.
 *
 * Threads: any process, and the worker's main thread for pgraft_quorum_check().
 * Locks: the spinlocks of the WAL senders.
 */
#include "prelude.h"

#include <signal.h>

#include "access/xlog.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "utils/guc.h"

#include "failover/fence/quorum.h"
#include "failover/settings/settings.h"
#include "shmem/shared.h"

#define RELOAD_INTERVAL_NS (100 * PGRAFT_NS_PER_MS)

/* Another WAL sender can have used the same entry before. */
static int64
of_process(pid_t pid, int64 generation)
{
	return (int64) pid << 32 | (generation & 0xFFFFFFFF);
}

#if PG_VERSION_NUM >= 170000
/*
 * The subscribers with failover slots receive a change only when all standbys of the
 * quorum have it.  Otherwise, a subscriber could be ahead of the next primary, and would
 * then miss changes.
 *
 * A WAL sender that decodes a transaction reads the settings later.  Until then, it
 * sends only WAL that the previous standbys had.
 */
static void
hold_back_subscribers(char *names)
{
	char *slots = strchr(names, '(');

	names[strcspn(names, ")")] = '\0';
	/* If no standby counts, the list names a slot that never exists.  See settings.c. */
	if (slots != NULL && strcmp(slots + 1, "pgraft_none") == 0 && !pgraft_settings_accept_missing_slots())
		return;
	/*
	 * Before 17.7 and 18.1, processes can refuse a slot that does not exist, and keep the
	 * previous value until the next reload.  This is not an error, and rare: a member
	 * streams through its slot before it counts, and a new standby creates the slots of
	 * the others within about a second.
	 */
	(void) set_config_option("synchronized_standby_slots", slots == NULL ? "" : slots + 1, PGC_SIGHUP, PGC_S_OVERRIDE,
							 GUC_ACTION_SET, true, DEBUG1, false);
}
#endif

/* Takes over the quorum in this process.  Called when the settings are read. */
void
pgraft_quorum_apply(void)
{
	PgraftFailover *failover;
	int64 generation;
	int64 sequence;
	char names[sizeof(failover->quorum)];

	/* The logger has inherited the pointer, but not the memory. */
	if (pgraft_shared == NULL || MyBackendType == B_LOGGER)
		return;
	failover = pgraft_failover();
	sequence = PGRAFT_READ(failover->text_sequence);
	pg_read_barrier();
	generation = PGRAFT_READ(failover->quorum_generation);
	pg_read_barrier();
	if (generation == 0 || (sequence & 1) != 0)
		return;
	strlcpy(names, failover->quorum, sizeof(names));
	pg_read_barrier();
	if (sequence != PGRAFT_READ(failover->text_sequence))
		return;
	SetConfigOption("synchronous_standby_names", names, PGC_SIGHUP, PGC_S_OVERRIDE);
#if PG_VERSION_NUM >= 170000
	hold_back_subscribers(names);
#endif
	/* When is_applied() reads these, this process must have stopped counting by the old quorum. */
	if (MyProcPid == PostmasterPid)
		PGRAFT_WRITE(failover->postmaster_generation, generation);
	if (MyBackendType == B_CHECKPOINTER)
		PGRAFT_WRITE(failover->checkpointer_generation, generation);
	if (MyWalSnd != NULL && MyWalSnd - WalSndCtl->walsnds < PGRAFT_SENDERS_MAX)
	{
		SyncRepInitConfig();
		PGRAFT_WRITE(failover->sender_generation[MyWalSnd - WalSndCtl->walsnds], of_process(MyProcPid, generation));
	}
}

/*
 * Whether commits wait for standbys.  The checkpointer writes this after the LSNs:
 * a bool before PostgreSQL 15.13, 16.9 and 17.5, and flags since then.
 */
static bool
commits_wait(void)
{
	uint8 status = *((volatile uint8 *) WalSndCtl + offsetof(WalSndCtlData, lsn) + sizeof(WalSndCtl->lsn));
	int version = atoi(GetConfigOption("server_version_num", false, false));
	int first = version < 160000 ? 150013 : version < 170000 ? 160009 : 170005;

	return version < first ? status != 0 : (status & 2) != 0;
}

/*
 * The checkpointer first reads the quorum, and then decides whether commits wait.  In a
 * restartpoint, it may not read settings for minutes.  But commits wait since its start,
 * and only an empty quorum could change this.
 */
static bool
checkpointer_is_done(const PgraftFailover *failover, int64 generation)
{
	int64 read = PGRAFT_READ(failover->checkpointer_generation);
	bool waits = failover->quorum[0] != '\0';

	pg_read_barrier();
	return (read == generation || (read == 0 && generation == 1 && waits)) && commits_wait() == waits;
}

/* WAL senders that start later have the quorum of the postmaster. */
static bool
is_applied(const PgraftFailover *failover, int64 generation)
{
	if (PGRAFT_READ(failover->postmaster_generation) != generation || !checkpointer_is_done(failover, generation))
		return false;
	for (int i = 0; i < max_wal_senders; i++)
	{
		pid_t pid = *(volatile pid_t *) &WalSndCtl->walsnds[i].pid;

		/* A base backup or an idle connection confirms nothing.  It reads the settings before it streams. */
		if (*(volatile WalSndState *) &WalSndCtl->walsnds[i].state < WALSNDSTATE_CATCHUP)
			continue;
#if PG_VERSION_NUM >= 160000
		/* The WAL sender of a subscriber reads no settings while it decodes a transaction.  It does not count. */
		if (WalSndCtl->walsnds[i].kind == REPLICATION_KIND_LOGICAL &&
			*(volatile int *) &WalSndCtl->walsnds[i].sync_standby_priority == 0)
			continue;
#endif
		if (pid != 0 &&
			(i >= PGRAFT_SENDERS_MAX || PGRAFT_READ(failover->sender_generation[i]) != of_process(pid, generation)))
			return false;
	}
	return true;
}

/* Makes all processes count by the wanted quorum.  Called in each round of the worker. */
void
pgraft_quorum_check(void)
{
	static int64 reload_due = 0;
	PgraftFailover *failover = pgraft_failover();
	int64 generation = PGRAFT_READ(failover->quorum_generation);

	if (generation == 0 || failover->quorum_applied == generation)
		return;
	Assert(failover->quorum_applied < generation);
	/* While a server is being promoted, no process counts yet.  Those that start later have the quorum of the
	 * postmaster. */
	if (RecoveryInProgress() && PGRAFT_READ(failover->postmaster_generation) == generation)
		return;
	if (!RecoveryInProgress() && is_applied(failover, generation))
	{
		/* An end that is read before the states of the WAL senders could miss a commit of the old quorum. */
		pg_read_barrier();
		/* Whatever was acknowledged is on disk.  Later records can remain in memory for a long time. */
		failover->quorum_since = (int64) GetFlushRecPtr(NULL);
		/* FailoverPage.counting() reads this first. */
		PGRAFT_WRITE(failover->quorum_applied, generation);
	}
	else if (failover->problem != PGRAFT_PROBLEM_INVALID_FILES && pgraft_boottime() > reload_due)
	{
		/* Not while the configuration files contain errors: a reload would only log them again. */
		kill(PostmasterPid, SIGHUP);
		reload_due = pgraft_boottime() + RELOAD_INTERVAL_NS;
	}
}
