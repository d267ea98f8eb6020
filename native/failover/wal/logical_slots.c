/*
 * logical_slots.c
 *	  Reports the logical slots of this server, and invalidates them after a loss of commits.
 *
 * A subscriber asks for a position without a timeline.  If it has received WAL that the
 * new primary lacks, PostgreSQL skips all new commits before that position, without an
 * error.  So the slots from before such a promotion become invalid, and those that were
 * left over on a former primary.  They are not dropped, because some consumers create a
 * missing slot again, and continue.
 *
 * Threads: the worker's main thread.
 * Locks: ReplicationSlotControlLock, ProcArrayLock, and the spinlocks of slots.
 */
#include "prelude.h"

#include <signal.h>

#include "common/hashfn.h"
#include "replication/slot.h"
#if PG_VERSION_NUM >= 170000
#include "replication/slotsync.h"
#endif
#include "replication/walreceiver.h"

#include "failover/wal/logical_slots.h"
#include "failover/wal/slots.h"
#include "shmem/shared.h"

/* Whether a subscriber can use a slot, also after a restart.  The caller holds its spinlock. */
static bool
is_usable(const ReplicationSlot *slot)
{
	return SlotIsLogical(slot) && slot->data.persistency == RS_PERSISTENT && !pgraft_slot_is_invalid(slot);
}

static bool
is_for_failover(const ReplicationSlot *slot)
{
#if PG_VERSION_NUM >= 170000
	return slot->data.failover;
#else
	return false;
#endif
}

/* The caller holds the spinlock.  The next checkpoint writes the slot. */
static void
mark_invalid(ReplicationSlot *slot)
{
#if PG_VERSION_NUM >= 160000
	slot->data.invalidated = RS_INVAL_HORIZON;
#else
	slot->data.invalidated_at = slot->data.restart_lsn;
	slot->data.restart_lsn = InvalidXLogRecPtr;
#endif
	slot->just_dirtied = true;
	slot->dirty = true;
}

/*
 * Invalidates the slots that begin before the position that the engine has set.  Called in
 * each round of a server that is the primary or is being promoted.  So this neither waits nor
 * writes a file: a slot that is in use is invalidated in a later round, and a crash repeats all.
 */
void
pgraft_logical_slots_invalidate(void)
{
	XLogRecPtr first_valid = (XLogRecPtr) PGRAFT_READ(pgraft_failover()->first_valid_slot);
	XLogRecPtr first_local = (XLogRecPtr) PGRAFT_READ(pgraft_failover()->first_valid_local_slot);

	for (int i = 0; Max(first_valid, first_local) != InvalidXLogRecPtr && i < max_replication_slots; i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		NameData name;
		pid_t user;
		bool old;

		LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
		SpinLockAcquire(&slot->mutex);
		old = slot->in_use && is_usable(slot) &&
			  slot->data.restart_lsn < (is_for_failover(slot) ? first_valid : first_local);
		user = old ? pgraft_slot_user(slot) : 0;
		name = slot->data.name;
		if (old && user == 0)
			mark_invalid(slot);
		SpinLockRelease(&slot->mutex);
		LWLockRelease(ReplicationSlotControlLock);
		if (user != 0)
			(void) kill(user, SIGTERM);
		else if (old)
		{
			ReplicationSlotsComputeRequiredXmin(false);
			ReplicationSlotsComputeRequiredLSN();
			ereport(WARNING, (errmsg("invalidating replication slot \"%s\"", NameStr(name)),
							  errdetail("Its subscriber may have received commits that this server lacks."),
							  errhint("Drop the slot, and synchronize the subscriber again.")));
		}
	}
}

/* A part of the report of this server. */
void
pgraft_logical_slots_report(void)
{
	PgraftLogicalSlots found = {0};

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		NameData name;
		bool usable;
		bool failover;

		if (!slot->in_use)
			continue;
		SpinLockAcquire(&slot->mutex);
		usable = is_usable(slot);
		failover = is_for_failover(slot);
		name = slot->data.name;
		SpinLockRelease(&slot->mutex);
		if (usable && failover)
		{
			found.failover++;
			found.digest ^=
				(int64) hash_bytes_extended((const unsigned char *) NameStr(name), (int) strlen(NameStr(name)), 0);
		}
		else if (usable && found.local++ == 0)
			strlcpy(found.first_local, NameStr(name), sizeof(found.first_local));
	}
	LWLockRelease(ReplicationSlotControlLock);
#if PG_VERSION_NUM >= 170000
	found.copying = hot_standby_feedback && sync_replication_slots;
#endif
	pgraft_failover()->logical_slots = found;
}
