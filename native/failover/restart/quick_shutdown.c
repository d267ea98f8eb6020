/*
 * quick_shutdown.c
 *	  Shuts the primary down without a checkpoint, when another server takes over.
 *
 * A normal shutdown writes all dirty buffers before the standbys receive the end of the WAL.
 * A checkpoint in advance helps only in part: it keeps the disk busy for a long time, and
 * sessions dirty the buffers again.  The next primary needs only the WAL.
 *
 * The postmaster orders the last checkpoint when all background workers have exited.  So one
 * of them stays, and takes the other steps of a shutdown in PostgreSQL's order: it waits until
 * no process can write, lets subscribers, standbys and the archive receive all WAL, and then
 * requests an immediate shutdown.  The next start replays the WAL since the last checkpoint.
 * That ends where the next timeline begins, so nothing has to be rewound.
 *
 * Threads: the worker's main thread decides.  The process of probe.c takes the steps, because
 * it has no JVM; if it is missing, the shutdown is a normal one.  Locks: those for writing WAL.
 */
#include "prelude.h"

#include <signal.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xloginsert.h"
#include "catalog/pg_control.h"
#include "replication/slot.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "utils/guc.h"

#include "failover/background/checkpoint.h"
#include "failover/fence/sessions.h"
#include "failover/restart/quick_shutdown.h"
#include "failover/restart/restart.h"
#include "shmem/shared.h"

#define POLL_MS 2

#if PG_VERSION_NUM >= 170000
#define SAVE_SLOTS() CheckPointReplicationSlots(true)
#else
#define SAVE_SLOTS() CheckPointReplicationSlots()
#endif

/* Whether the others have enough copies of new commits while this server replays its WAL. */
static bool
others_suffice(void)
{
	if (strcmp(GetConfigOption("pgraft.durability", false, false), "async") == 0)
		return pgraft_failover()->standbys_count > 0;
	return SyncRepConfig != NULL &&
		   Min(SyncRepConfig->nmembers, pgraft_failover()->standbys_count) > SyncRepConfig->num_sync;
}

/*
 * Whether clients would notice the checkpoint of a normal shutdown.  If not, that is better, because
 * the server returns sooner.  A restart without a successor and a major upgrade always need it.
 */
bool
pgraft_quick_shutdown_is_needed(void)
{
	return pgraft_failover()->maintenance.restart_wanted == 0 && others_suffice() && pgraft_checkpoint_is_large();
}

/* Writes a record without an effect, and flushes it together with all earlier ones. */
void
pgraft_flush_new_record(void)
{
	char nothing = 0;

	XLogBeginInsert();
	XLogRegisterData(&nothing, sizeof(nothing));
	XLogFlush(XLogInsert(RM_XLOG_ID, XLOG_NOOP));
}

/* The id of the process in a slot, or 0.  Before PostgreSQL 17, the field "pid" outlasts the process. */
static int
process_at(uint32 slot)
{
	return *(volatile int *) &ProcGlobal->allProcs[slot].procLatch.owner_pid;
}

static int
sender_at(int slot)
{
	return *(volatile pid_t *) &WalSndCtl->walsnds[slot].pid;
}

static bool
is_sender(int pid)
{
	for (int i = 0; i < max_wal_senders; i++)
		if (sender_at(i) == pid)
			return true;
	return false;
}

static void
await_exit(int pid)
{
	for (uint32 i = 0; pid != 0 && i < ProcGlobal->allProcCount; i++)
		while (process_at(i) == pid)
			pgraft_wait_latch(POLL_MS);
}

/* Waits for sessions, background workers and autovacuum.  The postmaster has signaled them, and starts no others. */
static void
await_writers(void)
{
	for (int i = 0; i < MaxBackends; i++)
		while (process_at(i) != 0 && process_at(i) != MyProcPid && !is_sender(process_at(i)))
			pgraft_wait_latch(POLL_MS);
	/* It logs the running transactions. */
	await_exit(pgraft_sessions_find(B_BG_WRITER));
}

/* With this signal, a WAL sender and the archiver exit when they have passed on all WAL. */
static void
request_last_round(int pid)
{
	if (pid != 0)
		(void) kill(pid, SIGUSR2);
}

/* Called instead of the exit after SIGTERM.  Returns at once unless a handover has requested this kind of shutdown. */
void
pgraft_quick_shutdown(void)
{
	int archiver;

	if (PGRAFT_READ(pgraft_failover()->quick_shutdown) == 0 || PGRAFT_READ(pgraft_failover()->shutting_down) == 0)
		return;
	await_writers();
	ereport(LOG, (errmsg("shutting down without a checkpoint, so that another server can take over at once"),
				  errdetail("The next start replays the WAL since the last checkpoint.")));
	pgraft_flush_new_record();
	/* Logical WAL senders exit when their subscribers have everything.  Until then, they can write WAL. */
	WalSndInitStopping();
	WalSndWaitStopping();
	SAVE_SLOTS();
	if (XLogArchivingActive())
		(void) RequestXLogSwitch(false);
	pgraft_flush_new_record();
	/* Never released.  A checkpoint in progress would add a record that the next primary lacks. */
	LWLockAcquire(WALWriteLock, LW_EXCLUSIVE);

	archiver = pgraft_sessions_find(B_ARCHIVER);
	request_last_round(archiver);
	for (int i = 0; i < max_wal_senders; i++)
		request_last_round(sender_at(i));
	for (int i = 0; i < max_wal_senders; i++)
		await_exit(sender_at(i));
	await_exit(archiver);

	pgraft_restart_end_shutdown();
	/* An exit would let the checkpoint begin.  The postmaster ends this process. */
	for (;;)
		pgraft_wait_latch(POLL_MS);
}
