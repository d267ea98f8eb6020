/*
 * unused_slots.c
 *	  Finds replication slots that hold back VACUUM, because they are unused or replay is paused.
 *
 * With hot_standby_feedback, the slot of a member keeps the row versions that the member
 * needed when it stopped.  A logical slot stays on a former primary, whose feedback then
 * holds back VACUUM on the new primary.  Only an operator knows whether a slot is still
 * needed, so pgraft reports it and does not drop it.
 *
 * Threads: the worker's main thread.
 * Locks: XidGenLock, ReplicationSlotControlLock, and the spinlocks of slots, of WalRcv and of
 * the recovery state.
 */
#include "prelude.h"

#include "access/transam.h"
#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "replication/slot.h"
#include "replication/walreceiver.h"

#include "failover/wal/replay.h"
#include "failover/wal/slots.h"
#include "failover/wal/unused_slots.h"
#include "shmem/shared.h"

/* Age in transactions after which a slot is reported. */
#define AGE_MAX 1000

/* The age for a logical slot on the primary, whose subscriber may connect only from time to time. */
#define SUBSCRIBER_AGE_MAX 1000000

/* Bytes of WAL that may wait for a paused replay before it is reported. */
#define PAUSED_WAL_MAX ((XLogRecPtr) 1024 * 1024)

static int32
age_of(TransactionId xid, TransactionId next)
{
	return TransactionIdIsNormal(xid) ? (int32) (next - xid) : 0;
}

/* The argument is a copy of a slot.  PostgreSQL itself advances the slots that it copies from the primary. */
static bool
is_unused(const ReplicationSlot *slot)
{
#if PG_VERSION_NUM >= 170000
	if (slot->data.synced && RecoveryInProgress())
		return false;
#endif
	return pgraft_slot_user(slot) == 0 && !pgraft_slot_is_invalid(slot);
}

/*
 * The slot of a paused standby is active, but its feedback does not advance.  Only the standby
 * knows of the pause.  It does not know the transactions of the primary, so it measures WAL.
 */
static bool
pause_holds_back_vacuum(void)
{
	return hot_standby_feedback && pgraft_replay_is_paused() &&
		   GetWalRcvFlushRecPtr(NULL, NULL) > GetXLogReplayRecPtr(NULL) + PAUSED_WAL_MAX;
}

/* Writes the name of the oldest unused slot, and the effect of a pause, to shared memory. */
void
pgraft_unused_slots_check(int64 unused)
{
	TransactionId next = ReadNextTransactionId();
	bool primary = !RecoveryInProgress();
	NameData oldest = {{0}};
	int32 oldest_age = 0;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		ReplicationSlot *shared = &ReplicationSlotCtl->replication_slots[i];
		ReplicationSlot slot;
		int32 age;

		if (!shared->in_use)
			continue;
		SpinLockAcquire(&shared->mutex);
		slot = *shared;
		SpinLockRelease(&shared->mutex);
		age = Max(age_of(slot.effective_xmin, next), age_of(slot.effective_catalog_xmin, next));
		if (is_unused(&slot) && age > oldest_age &&
			age > (primary && SlotIsLogical(&slot) ? SUBSCRIBER_AGE_MAX : AGE_MAX))
		{
			oldest = slot.data.name;
			oldest_age = age;
		}
	}
	LWLockRelease(ReplicationSlotControlLock);
	strlcpy(pgraft_failover()->unused_slot, NameStr(oldest), sizeof(pgraft_failover()->unused_slot));
	pgraft_failover()->pause_holds_back_vacuum = !primary && pause_holds_back_vacuum();
}
