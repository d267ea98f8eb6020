/*
 * sender.c
 *	  A WAL sender that hangs during its exit.
 *
 * hang_as_sender(slot) uses a replication slot.  When the process is told to end, it
 * releases the slot.  When another process uses it, the function returns whether both
 * count as synchronous standbys.
 */
#include "postgres.h"

#include <signal.h>

#include "fmgr.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/spin.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"

PG_MODULE_MAGIC;

PG_FUNCTION_INFO_V1(hang_as_sender);

static volatile sig_atomic_t ended = false;

static void
end(SIGNAL_ARGS)
{
	ended = true;
}

/* Finds a free entry, and fills it as that of a standby that has confirmed almost nothing. */
static WalSnd *
register_sender(void)
{
	for (int i = 0; i < max_wal_senders; i++)
	{
		WalSnd *entry = &WalSndCtl->walsnds[i];
		bool found;

		SpinLockAcquire(&entry->mutex);
		found = entry->pid == 0;
		if (found)
		{
			entry->pid = MyProcPid;
			entry->state = WALSNDSTATE_STREAMING;
			entry->write = entry->flush = entry->apply = 1;
			entry->sync_standby_priority = 1;
		}
		SpinLockRelease(&entry->mutex);
		if (found)
			return entry;
	}
	elog(ERROR, "too many WAL senders");
}

Datum
hang_as_sender(PG_FUNCTION_ARGS)
{
	char *name = text_to_cstring(PG_GETARG_TEXT_PP(0));
	ReplicationSlot *slot = SearchNamedReplicationSlot(name, true);
	WalSnd *entry = register_sender();
	bool counts;

	pqsignal(SIGTERM, end);
#if PG_VERSION_NUM >= 180000
	ReplicationSlotAcquire(name, true, true);
#else
	ReplicationSlotAcquire(name, true);
#endif
	while (!ended)
		pg_usleep(10000);
	ReplicationSlotRelease();
#if PG_VERSION_NUM >= 190000
	while (*(volatile ProcNumber *) &slot->active_proc == INVALID_PROC_NUMBER)
#else
	while (*(volatile pid_t *) &slot->active_pid == 0)
#endif
		pg_usleep(10000);
	counts = entry->sync_standby_priority != 0;
	entry->pid = 0;
	pqsignal(SIGTERM, die);
	PG_RETURN_BOOL(counts);
}
