/*
 * slots.c
 *	  Replication slots of the members.
 *
 * Every server has a physical slot for each other member.  A member streams
 * through its slot.  A slot has one connection at a time, so a member that
 * reconnects cannot count twice.  Other connections with its name are ended.
 *
 * The slots of a primary follow the confirmations of the standbys.  Those of a
 * standby follow the positions that the leader knows.  So after a failover, each
 * member finds the WAL that it needs on the new primary.  Only the slots of a
 * primary keep old row versions.
 *
 * Threads: the worker's main thread, and WAL senders.
 * Locks: ReplicationSlotControlLock, and the spinlocks of slots and WAL senders.
 */
#include "prelude.h"

#include <signal.h>

#include "access/xlog.h"
#include "libpq/auth.h"
#include "libpq/libpq-be.h"
#include "postmaster/interrupt.h"
#include "replication/slot.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "utils/guc.h"

#include "failover/wal/archive.h"
#include "failover/fence/login.h"
#include "failover/wal/slots.h"
#include "shmem/shared.h"

/* Names of slots that belong to pgraft; see org.pgraft.database.localserver.SlotName. */
#define SLOT_PREFIX "pgraft_"

#define CHECK_MS		  5
#define PREVIOUS_LIMIT_NS (2 * PGRAFT_NS_PER_S)
#define PRIMARY_LIMIT_NS  (10 * PGRAFT_NS_PER_S)

/* A standby confirms several times per second; see receiver.c.  After this time, its connection is broken. */
#define SILENT_NS PGRAFT_NS_PER_S

static ClientAuthentication_hook_type previous_authentication = NULL;

/* The process that uses a slot, or 0.  The caller holds its spinlock. */
pid_t
pgraft_slot_user(const ReplicationSlot *slot)
{
#if PG_VERSION_NUM >= 190000
	return slot->active_proc == INVALID_PROC_NUMBER ? 0 : GetPGProcByNumber(slot->active_proc)->pid;
#else
	return slot->active_pid;
#endif
}

/* The caller holds the spinlock of the slot. */
bool
pgraft_slot_is_invalid(const ReplicationSlot *slot)
{
#if PG_VERSION_NUM >= 160000
	return slot->data.invalidated != RS_INVAL_NONE;
#else
	return slot->data.invalidated_at != InvalidXLogRecPtr;
#endif
}

static pid_t
user_of(const char *slot_name)
{
	ReplicationSlot *slot = SearchNamedReplicationSlot(slot_name, true);
	pid_t pid = 0;

	if (slot != NULL)
	{
		SpinLockAcquire(&slot->mutex);
		pid = pgraft_slot_user(slot);
		SpinLockRelease(&slot->mutex);
	}
	return pid;
}

static bool
is_invalid(ReplicationSlot *slot)
{
	bool invalid;

	SpinLockAcquire(&slot->mutex);
	invalid = pgraft_slot_is_invalid(slot);
	SpinLockRelease(&slot->mutex);
	return invalid;
}

/* ---------- maintenance ---------- */

/* The slot keeps all WAL from now on. */
static void
create_slot(const char *name)
{
#if PG_VERSION_NUM >= 190000
	ReplicationSlotCreate(name, false, RS_PERSISTENT, false, false, false, false);
#elif PG_VERSION_NUM >= 170000
	ReplicationSlotCreate(name, false, RS_PERSISTENT, false, false, false);
#else
	ReplicationSlotCreate(name, false, RS_PERSISTENT, false);
#endif
	ReplicationSlotReserveWal();
	ReplicationSlotMarkDirty();
	ReplicationSlotSave();
	ReplicationSlotRelease();
}

/*
 * Moves the slot of a standby.  A diverged member needs the WAL since the last
 * checkpoint before the fork, so the slot stays behind this server's checkpoint.  It
 * also keeps the WAL that the primary has not archived.
 */
static void
advance_slot(ReplicationSlot *slot, XLogRecPtr member_end)
{
	XLogRecPtr position = Min(Min(member_end, GetRedoRecPtr()), pgraft_archive_kept_wal());
	const char *name = NameStr(slot->data.name);

	if (slot->data.restart_lsn >= position || user_of(name) != 0)
		return;
#if PG_VERSION_NUM >= 180000
	ReplicationSlotAcquire(name, true, true);
#else
	ReplicationSlotAcquire(name, true);
#endif
	SpinLockAcquire(&slot->mutex);
	slot->data.restart_lsn = position;
	SpinLockRelease(&slot->mutex);
	ReplicationSlotMarkDirty();
	ReplicationSlotRelease();
	ReplicationSlotsComputeRequiredLSN();
}

/*
 * With hot_standby_feedback, the slots of a former primary contain the oldest
 * transactions of its standbys.  These values no longer change.  This server would
 * report them to the new primary, where VACUUM could then never remove newer row
 * versions.
 */
static void
forget_transactions(ReplicationSlot *slot)
{
	bool found;

	SpinLockAcquire(&slot->mutex);
	found = TransactionIdIsValid(slot->data.xmin) || TransactionIdIsValid(slot->data.catalog_xmin);
	slot->data.xmin = InvalidTransactionId;
	slot->data.catalog_xmin = InvalidTransactionId;
	slot->effective_xmin = InvalidTransactionId;
	slot->effective_catalog_xmin = InvalidTransactionId;
	SpinLockRelease(&slot->mutex);
	if (found)
		ReplicationSlotsComputeRequiredXmin(false);
}

/*
 * Copies the list of the other members.  Returns their number, or -1 if it is not known
 * yet, or the engine changes it.
 */
static int
read_peers(PgraftPeerServer *peers)
{
	const PgraftFailover *failover = pgraft_failover();
	int64 sequence = PGRAFT_READ(failover->text_sequence);
	/* The engine writes the name of this server's own slot together with the list; see FailoverPage.peers(). */
	int count = failover->slot[0] == '\0' ? -1 : (int) failover->peers_count;

	pg_read_barrier();
	memcpy(peers, failover->peers, sizeof(failover->peers));
	pg_read_barrier();
	return (sequence & 1) == 0 && sequence == PGRAFT_READ(failover->text_sequence) ? count : -1;
}

static bool
is_peer(const char *name, const PgraftPeerServer *peers, int count)
{
	for (int i = 0; i < count; i++)
		if (strcmp(name, peers[i].slot) == 0)
			return true;
	return false;
}

/* Whether a member has joined, left or begun to respond since the last call. */
bool
pgraft_slots_peers_changed(void)
{
	static int last_count = 0;
	static int last_responding = 0;
	PgraftPeerServer peers[PGRAFT_STANDBYS_MAX];
	int count = read_peers(peers);
	int responding = 0;
	bool changed;

	for (int i = 0; i < count; i++)
		responding += peers[i].wal_end != 0;
	changed = count != last_count || responding > last_responding;
	last_count = count;
	last_responding = responding;
	return changed;
}

/* Finds a slot of pgraft that no member uses. */
static bool
find_unused(const PgraftPeerServer *peers, int count, NameData *name)
{
	bool found = false;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots && !found; i++)
	{
		const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

		*name = slot->data.name;
		found = slot->in_use && strncmp(NameStr(*name), SLOT_PREFIX, strlen(SLOT_PREFIX)) == 0 &&
				!is_peer(NameStr(*name), peers, count);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return found;
}

static bool
is_full(void)
{
	bool full = true;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
		if (!ReplicationSlotCtl->replication_slots[i].in_use)
			full = false;
	LWLockRelease(ReplicationSlotControlLock);
	return full;
}

/*
 * Creates, moves and drops slots, so that there is one for each other member.  A
 * member that has fallen too far behind gets a new slot and needs a new copy.
 * "following" is true if this server is a standby of an elected primary.
 *
 * A member that does not respond gets no new slot.  It may be a witness, for which the
 * slot would keep WAL until it returns.
 */
void
pgraft_slots_maintain(int64 following)
{
	PgraftPeerServer peers[PGRAFT_STANDBYS_MAX];
	int count = read_peers(peers);
	NameData name;

	if (count >= 0 && find_unused(peers, count, &name) && user_of(NameStr(name)) == 0)
		ReplicationSlotDrop(NameStr(name), true);
	for (int i = 0; i < count; i++)
	{
		const char *slot_name = peers[i].slot;
		ReplicationSlot *slot = SearchNamedReplicationSlot(slot_name, true);

		if (slot != NULL && is_invalid(slot) && user_of(slot_name) == 0)
		{
			ReplicationSlotDrop(slot_name, true);
			slot = NULL;
		}
		if (slot != NULL && following)
			forget_transactions(slot);
		if (peers[i].wal_end == 0)
			continue;
		if (slot == NULL && !is_full())
			create_slot(slot_name);
		else if (slot != NULL && RecoveryInProgress())
			advance_slot(slot, (XLogRecPtr) peers[i].wal_end);
	}
}

/* ---------- report ---------- */

/* The last reply of a standby, and when it arrived. */
typedef struct Reply
{
	TimestampTz sent; /* by the clock of the standby */
	int64 heard_ns;
} Reply;

/*
 * Finds the WAL sender of a member, and returns the position that the member has
 * flushed.
 */
static XLogRecPtr
flushed_by(pid_t sender, Reply *reply)
{
	for (int i = 0; i < max_wal_senders; i++)
	{
		WalSnd *walsnd = &WalSndCtl->walsnds[i];
		pid_t pid;
		XLogRecPtr flush;
		TimestampTz sent;

		SpinLockAcquire(&walsnd->mutex);
		pid = walsnd->pid;
		flush = walsnd->flush;
		sent = walsnd->replyTime;
		SpinLockRelease(&walsnd->mutex);
		if (pid != sender)
			continue;
		if (sent != reply->sent)
		{
			reply->sent = sent;
			reply->heard_ns = pgraft_boottime();
		}
		return flush;
	}
	return InvalidXLogRecPtr;
}

/* Lists the members that are connected through their slots. */
int
pgraft_slots_report(PgraftStandby *standbys)
{
	static Reply replies[PGRAFT_STANDBYS_MAX];
	static PgraftPeerServer peers[PGRAFT_STANDBYS_MAX];
	static int peers_count = 0;
	PgraftPeerServer copy[PGRAFT_STANDBYS_MAX];
	int copied = read_peers(copy);
	int count = 0;

	/* While the engine changes the list, an entry can have the id of one member and the slot of another. */
	if (copied >= 0)
	{
		memcpy(peers, copy, sizeof(peers));
		peers_count = copied;
	}
	Assert(peers_count <= PGRAFT_STANDBYS_MAX);
	for (int i = 0; i < peers_count; i++)
	{
		pid_t sender = user_of(peers[i].slot);

		if (sender == 0)
			continue;
		standbys[count].node_id = peers[i].node_id;
		standbys[count].flushed = (int64) flushed_by(sender, &replies[i]);
		standbys[count++].heard_ns = replies[i].heard_ns;
	}
	return count;
}

/* Whether a member streams from this server, as the worker has last reported.  Any process may call it. */
bool
pgraft_slots_is_connected(int64 node_id)
{
	const volatile PgraftFailover *failover = pgraft_failover();

	for (int i = 0; i < failover->standbys_count; i++)
		if (failover->standbys[i].node_id == node_id)
			return true;
	return false;
}

/* ---------- connections ---------- */

PGRAFT_NORETURN static void
refuse_name(const char *application)
{
	ereport(FATAL, (errcode(ERRCODE_RESERVED_NAME),
					errmsg("application_name \"%s\" is reserved for a member of the cluster", application),
					errhint("Use another application_name.")));
}

/* Returns the process that streams through a slot, or 0.  The worker also uses it, while it creates or moves it. */
static pid_t
sender_of(const char *slot)
{
	pid_t user = user_of(slot);

	while (user != 0 && user == (pid_t) pgraft_status()->worker_pid)
	{
		CHECK_FOR_INTERRUPTS();
		pgraft_wait_latch(CHECK_MS);
		user = user_of(slot);
	}
	return user;
}

/*
 * A process can remain for some time after it has released its slot.  Its last position
 * must not count in addition to that of the next connection.
 */
static void
stop_counting(pid_t sender)
{
	for (int i = 0; i < max_wal_senders; i++)
	{
		WalSnd *walsnd = &WalSndCtl->walsnds[i];

		SpinLockAcquire(&walsnd->mutex);
		if (walsnd->pid == sender)
			walsnd->sync_standby_priority = 0;
		SpinLockRelease(&walsnd->mutex);
	}
}

/*
 * A member that connects again ends its previous connection, which would keep the
 * slot until PostgreSQL notices that it is broken.
 *
 * If that connection still confirms WAL, the member uses it, so the new connection is
 * not one of the member.
 */
static void
end_previous_connection(const char *slot)
{
	pid_t previous = sender_of(slot);
	int64 deadline = pgraft_boottime() + PREVIOUS_LIMIT_NS;
	bool ended = false;
	Reply reply = {0, 0};

	/* It releases the slot before its position stops to count. */
	while (previous != 0 && (user_of(slot) == previous || kill(previous, 0) == 0))
	{
		int64 now = pgraft_boottime();

		(void) flushed_by(previous, &reply);
		if (!ended && now - reply.heard_ns > SILENT_NS)
		{
			ereport(LOG, (errmsg("ending the previous connection of standby \"%s\"", slot)));
			(void) kill(previous, SIGTERM);
			/* Somebody can have stopped the process.  Then the member would never get its slot. */
			(void) kill(previous, SIGCONT);
			ended = true;
			deadline = now + PREVIOUS_LIMIT_NS;
		}
		if (now >= deadline)
		{
			if (!ended)
				refuse_name(slot);
			if (user_of(slot) == previous)
				ereport(FATAL, (errcode(ERRCODE_OBJECT_IN_USE),
								errmsg("the previous connection of standby \"%s\" has not ended yet", slot)));
			stop_counting(previous);
			break;
		}
		CHECK_FOR_INTERRUPTS();
		pgraft_wait_latch(CHECK_MS);
	}
}

static bool
is_primary(void)
{
	return !RecoveryInProgress() || (PGRAFT_READ(pgraft_failover()->action) & 0xFF) == PGRAFT_FAILOVER_PROMOTE;
}

/*
 * PostgreSQL would also send the WAL of a standby.  A member that receives it would
 * report that the primary is alive.  So the member waits here, for example after a
 * restart of the primary.
 */
static void
wait_until_primary(void)
{
	int64 deadline = pgraft_boottime() + PRIMARY_LIMIT_NS;

	while (!is_primary())
	{
		if (pgraft_boottime() >= deadline)
			ereport(FATAL, (errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg("this server is not the primary")));
		CHECK_FOR_INTERRUPTS();
		pgraft_wait_latch(CHECK_MS);
	}
}

/* PostgreSQL ignores case when it looks up a standby in synchronous_standby_names. */
static bool
is_member_name(const char *application)
{
	return application != NULL && pg_strncasecmp(application, SLOT_PREFIX, strlen(SLOT_PREFIX)) == 0;
}

/*
 * Ends a connection that streams under the name of a member without its slot, for
 * example one of pg_basebackup.  Its confirmations would count for commits.
 *
 * There is no hook for the start of streaming.  This is called when the settings are
 * read.  The flag makes a WAL sender read them before each command, and when it starts
 * to stream, before it processes the first confirmation.
 */
void
pgraft_slots_check_sender(void)
{
	if (MyWalSnd == NULL || !is_member_name(application_name))
		return;
	if (MyWalSnd->state < WALSNDSTATE_CATCHUP)
		ConfigReloadPending = true;
	else if (MyReplicationSlot == NULL || strcmp(NameStr(MyReplicationSlot->data.name), application_name) != 0)
		refuse_name(application_name);
}

static void
authenticated(Port *port, int status)
{
	if (previous_authentication)
		previous_authentication(port, status);
	/* The list of the members may still be unknown. */
	if (status != STATUS_OK || !am_walsender || !is_member_name(port->application_name) ||
		!pgraft_login_may_replicate(port->user_name))
		return;
	ConfigReloadPending = true;
	wait_until_primary();
	end_previous_connection(port->application_name);
	/* A shutdown waits for each standby, also for one that does not respond. */
	if (wal_sender_timeout == 0 || wal_sender_timeout > SENDER_TIMEOUT_MS)
		SetConfigOption("wal_sender_timeout", SENDER_TIMEOUT, PGC_POSTMASTER, PGC_S_OVERRIDE);
}

/* Called while the library is preloaded. */
void
pgraft_slots_install(void)
{
	previous_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = authenticated;
}
