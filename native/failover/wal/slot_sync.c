/*
 * slot_sync.c
 *	  Standbys copy the logical slots of the primary, so that subscribers continue
 *	  after a failover.
 *
 * From version 17 on, PostgreSQL has a process for this, the slot sync worker.  The
 * library gives it the connection to the elected primary, and ends it when the next
 * election begins.  Otherwise, a promotion could wait for the answer of a primary that
 * no longer responds.
 *
 * Threads: the slot sync worker, and the main thread of pgraft's worker for
 * pgraft_slot_sync_end_old().
 * Locks: ReplicationSlotControlLock, and the spinlocks of slots.
 */
#include "prelude.h"

#if PG_VERSION_NUM >= 170000

#include <signal.h>

#include "access/xact.h"
#include "access/xlogrecovery.h"
#include "replication/slot.h"
#include "utils/guc.h"

#include "failover/wal/database.h"
#include "failover/wal/slot_sync.h"
#include "shmem/shared.h"

#define RETRY_MS 20

#define OPTIONS \
	" application_name='pgraft slots'" \
	" keepalives_idle=10 keepalives_interval=5 keepalives_count=6"

/* on_shmem_exit callback */
static void
forget_process(int code, Datum argument)
{
	pgraft_failover()->slot_sync = 0;
}

/* Finds a failover slot that was created here. */
static bool
find_original(NameData *name)
{
	bool found = false;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots && !found; i++)
	{
		const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

		*name = slot->data.name;
		found = slot->in_use && slot->data.failover && !slot->data.synced;
	}
	LWLockRelease(ReplicationSlotControlLock);
	return found;
}

/*
 * A former primary still has the original slots.  PostgreSQL would not copy any slot
 * while their names are in use.  So they become copies, which PostgreSQL updates, or
 * drops if the new primary does not have them.
 */
static void
convert_originals(void)
{
	NameData name;

	while (find_original(&name))
	{
#if PG_VERSION_NUM >= 180000
		ReplicationSlotAcquire(NameStr(name), true, false);
#else
		ReplicationSlotAcquire(NameStr(name), true);
#endif
		SpinLockAcquire(&MyReplicationSlot->mutex);
		MyReplicationSlot->data.synced = true;
		SpinLockRelease(&MyReplicationSlot->mutex);
		ReplicationSlotMarkDirty();
		ReplicationSlotSave();
		ReplicationSlotRelease();
	}
}

/*
 * Called by the slot sync worker before it connects.  Waits until there is a primary,
 * and returns the connection string.
 */
char *
pgraft_slot_sync_prepare(void)
{
	PgraftFailover *failover = pgraft_failover();
	char upstream[sizeof(failover->upstream) + 2 * NAMEDATALEN + 16];
	char *database;

	on_shmem_exit(forget_process, (Datum) 0);
	for (;;)
	{
		int64 promised = PGRAFT_READ(failover->promised);

		/* Written first, so that an election that begins now ends this process. */
		failover->slot_sync = (int64) MyProcPid << 32 | promised;
		pg_memory_barrier();
		/*
		 * Until this server has WAL of the epoch, the primary is still being promoted.
		 * PostgreSQL copies no slots from a standby, and waits 10 s before it retries.
		 */
		if (PGRAFT_READ(failover->timeline) == promised &&
			pgraft_find_primary(promised, upstream, sizeof(failover->upstream)))
			break;
		failover->slot_sync = 0;
		/* Early minor releases do not tell this process that a promotion waits for it, also one that will be refused.
		 */
		if ((PGRAFT_READ(failover->action) & 0xFF) == PGRAFT_FAILOVER_PROMOTE || PromoteIsTriggered())
			proc_exit(0);
		CHECK_FOR_INTERRUPTS();
		pgraft_wait_latch(RETRY_MS);
	}
	convert_originals();
	/* PostgreSQL checks whether the primary has this slot. */
	SetConfigOption("primary_slot_name", failover->slot, PGC_SIGHUP, PGC_S_OVERRIDE);
	StartTransactionCommand();
	database = pgraft_database_parameter();
	/* Subscribers use no templates, so there is nothing to copy.  PostgreSQL starts this process again. */
	if (database == NULL)
		proc_exit(0);
	strlcat(upstream, " ", sizeof(upstream));
	strlcat(upstream, database, sizeof(upstream));
	CommitTransactionCommand();
	return psprintf("%s" OPTIONS, upstream);
}

/*
 * Ends the slot sync worker if it is connected to the primary of an earlier epoch.
 * PostgreSQL starts it again.
 */
void
pgraft_slot_sync_end_old(int64 promised)
{
	int64 connected = PGRAFT_READ(pgraft_failover()->slot_sync);

	if (connected != 0 && (connected & 0xFFFFFFFF) < promised)
		kill((pid_t) (connected >> 32), SIGTERM);
}

#endif
