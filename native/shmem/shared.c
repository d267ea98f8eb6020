/*
 * shared.c
 *	  Creates pgraft's shared memory and gives access to its parts.
 *
 * Threads: the hooks run in the postmaster.  The other functions run in any
 * process; pgraft_set_latch_of() also runs on the engine's threads.  Locks:
 * AddinShmemInitLock while the area is created, none afterwards.
 */
#include "prelude.h"

#include <time.h>

#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "generated_layout.h"
#include "guc.h"
#include "shmem/pooler_page.h"
#include "shmem/shared.h"

#define HEADER_SIZE 4096

PgraftShared *pgraft_shared = NULL;

static shmem_request_hook_type previous_request_hook = NULL;
static shmem_startup_hook_type previous_startup_hook = NULL;

StaticAssertDecl(sizeof(PgraftShared) <= HEADER_SIZE, "the header must fit in front of the status page");

/* ---------- creation ---------- */

/* Fills in the header: sizes and the offset of each part. */
static void
compute_layout(PgraftShared *shared)
{
	memset(shared, 0, sizeof(*shared));
	shared->fingerprint = PGRAFT_LAYOUT_FINGERPRINT;
	shared->nslots = pgraft_max_requests;
	shared->nlarge = pgraft_large_buffers;
	shared->large_size = PGRAFT_LARGE_SIZE;
	shared->off_status = HEADER_SIZE;
	shared->off_members = shared->off_status + TYPEALIGN(64, sizeof(PgraftStatus));
	shared->off_lease_history = shared->off_members + TYPEALIGN(64, sizeof(PgraftMember) * PGRAFT_MEMBERS_MAX);
	shared->off_watchers = shared->off_lease_history + TYPEALIGN(64, sizeof(PgraftLeaseHistory));
	shared->nwatch = (MaxBackends + 63) / 64;
	shared->off_events = TYPEALIGN(64, shared->off_watchers + shared->nwatch * sizeof(pg_atomic_uint64));
	shared->off_event_watchers = shared->off_events + TYPEALIGN(64, sizeof(PgraftEvents));
	shared->off_store_readers = shared->off_event_watchers + shared->nwatch * sizeof(pg_atomic_uint64);
	shared->off_clients = shared->off_store_readers + shared->nwatch * sizeof(pg_atomic_uint64);
	shared->off_failover = TYPEALIGN(64, shared->off_clients + MaxBackends * sizeof(PgraftClient));
	shared->off_poolers = TYPEALIGN(64, shared->off_failover + sizeof(PgraftFailover));
	shared->off_slots =
		TYPEALIGN(4096, shared->off_poolers + sizeof(PgraftPoolerPage) + MaxBackends * sizeof(PgraftPooler));
	shared->off_large = shared->off_slots + (uint64) shared->nslots * sizeof(PgraftSlot);
	shared->total = shared->off_large + (uint64) shared->nlarge * PGRAFT_LARGE_SIZE;
}

static void
request_shared_memory(void)
{
	PgraftShared layout;

	if (previous_request_hook)
		previous_request_hook();
	compute_layout(&layout);
	RequestAddinShmemSpace(layout.total);
}

/* Since PostgreSQL 16, signals can arrive while the postmaster has no shared memory; see restart.c. */
static void
forget_shared_memory(int code, Datum argument)
{
	pgraft_shared = NULL;
}

static void
create_shared_memory(void)
{
	PgraftShared layout;
	bool found;

	if (previous_startup_hook)
		previous_startup_hook();
	compute_layout(&layout);

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	pgraft_shared = ShmemInitStruct("pgraft", layout.total, &found);
	if (!found)
	{
		/*
		 * Do not touch the large buffers, so that they use no memory before
		 * their first use.  Atomic variables begin with 0, because the engine needs
		 * native ones.
		 */
		memset(pgraft_shared, 0, layout.off_large);
		memcpy(pgraft_shared, &layout, sizeof(layout));
		pg_atomic_init_u32(&pgraft_shared->worker_procno, PG_UINT32_MAX);
		pgraft_pooler_page()->count = MaxBackends;
		pgraft_shared->created_at = GetCurrentTimestamp();
	}
	LWLockRelease(AddinShmemInitLock);
	if (!IsUnderPostmaster)
		on_shmem_exit(forget_shared_memory, (Datum) 0);
}

/* Called while the library is preloaded. */
void
pgraft_shared_install_hooks(void)
{
	previous_request_hook = shmem_request_hook;
	shmem_request_hook = request_shared_memory;
	previous_startup_hook = shmem_startup_hook;
	shmem_startup_hook = create_shared_memory;
}

/* ---------- parts ---------- */

static char *
part_at(uint64 offset)
{
	Assert(pgraft_shared != NULL && pgraft_shared->fingerprint == PGRAFT_LAYOUT_FINGERPRINT);
	Assert(offset <= pgraft_shared->total);
	return (char *) pgraft_shared + offset;
}

PgraftStatus *
pgraft_status(void)
{
	return (PgraftStatus *) part_at(pgraft_shared->off_status);
}

PgraftMember *
pgraft_member(int number)
{
	Assert(number >= 0 && number < PGRAFT_MEMBERS_MAX);
	return (PgraftMember *) part_at(pgraft_shared->off_members) + number;
}

PgraftSlot *
pgraft_slot(uint32 number)
{
	Assert(number < pgraft_shared->nslots);
	return (PgraftSlot *) part_at(pgraft_shared->off_slots) + number;
}

volatile PgraftClient *
pgraft_client(int procno)
{
	return (PgraftClient *) part_at(pgraft_shared->off_clients) + procno;
}

char *
pgraft_large(int number)
{
	Assert(number >= 0 && number < (int) pgraft_shared->nlarge);
	return part_at(pgraft_shared->off_large + (uint64) number * PGRAFT_LARGE_SIZE);
}

pg_atomic_uint64 *
pgraft_watchers(void)
{
	return (pg_atomic_uint64 *) part_at(pgraft_shared->off_watchers);
}

pg_atomic_uint64 *
pgraft_event_watchers(void)
{
	return (pg_atomic_uint64 *) part_at(pgraft_shared->off_event_watchers);
}

pg_atomic_uint64 *
pgraft_store_readers(void)
{
	return (pg_atomic_uint64 *) part_at(pgraft_shared->off_store_readers);
}

PgraftEvents *
pgraft_events_area(void)
{
	return (PgraftEvents *) part_at(pgraft_shared->off_events);
}

PgraftPoolerPage *
pgraft_pooler_page(void)
{
	return (PgraftPoolerPage *) part_at(pgraft_shared->off_poolers);
}

const PgraftLeaseHistory *
pgraft_leases_held(void)
{
	return (PgraftLeaseHistory *) part_at(pgraft_shared->off_lease_history);
}

/*
 * Copies the connection string of the primary.  Returns false if this server shall not
 * follow a primary in this epoch, or if the engine is changing the string.
 */
bool
pgraft_find_primary(int64 epoch, char *upstream, Size size)
{
	const PgraftFailover *failover = pgraft_failover();
	int64 action = PGRAFT_READ(failover->action);
	int64 before = PGRAFT_READ(failover->text_sequence);

	if (action != (epoch << 8 | PGRAFT_FAILOVER_FOLLOW) || failover->ended_epoch >= epoch)
		return false;
	pg_read_barrier();
	strlcpy(upstream, failover->upstream, size);
	pg_read_barrier();
	return (before & 1) == 0 && before == PGRAFT_READ(failover->text_sequence);
}

int64
pgraft_worker_epoch(void)
{
	return PGRAFT_READ(pgraft_status()->worker_epoch);
}

int64
pgraft_store_generation(void)
{
	return PGRAFT_READ(pgraft_status()->store_generation);
}

/* ---------- between processes ---------- */

/* The time on CLOCK_BOOTTIME, in nanoseconds. */
int64
pgraft_boottime(void)
{
	struct timespec now;

	clock_gettime(CLOCK_BOOTTIME, &now);
	return (int64) now.tv_sec * PGRAFT_NS_PER_S + now.tv_nsec;
}

/* Unix time in milliseconds.  May be called on any thread. */
int64
pgraft_unix_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	return (int64) now.tv_sec * 1000 + now.tv_nsec / PGRAFT_NS_PER_MS;
}

/* Wakes a process.  May be called on any thread, and with any number. */
void
pgraft_set_latch_of(int32 procno)
{
	if (procno >= 0 && (uint32) procno < ProcGlobal->allProcCount)
		SetLatch(&ProcGlobal->allProcs[procno].procLatch);
}

void
pgraft_wake_worker(void)
{
	pgraft_set_latch_of((int32) pg_atomic_read_u32(&pgraft_shared->worker_procno));
}

/* Sleeps until this process's latch is set or the time has passed. */
void
pgraft_wait_latch(long timeout_ms)
{
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, timeout_ms, PG_WAIT_EXTENSION);
	ResetLatch(MyLatch);
}

/*
 * Assigns a large buffer to the current request of a slot.  Returns false if
 * another request uses it.  A buffer is never released explicitly: it is free
 * as soon as its owner's request has left the slot, even after a crash.
 */
bool
pgraft_large_claim(int number, PgraftSlot *slot)
{
	pg_atomic_uint64 *owner = &pgraft_shared->large_owner[number];
	uint64 current = pg_atomic_read_u64(owner);
	uint32 slot_number = (uint32) (slot - pgraft_slot(0));
	uint32 generation = PGRAFT_SLOT_GENERATION(pg_atomic_read_u64(&slot->word));

	Assert(slot_number < pgraft_shared->nslots);
	if (current != 0)
	{
		PgraftSlot *owning_slot = pgraft_slot((uint32) current - 1);
		uint64 word = pg_atomic_read_u64(&owning_slot->word);

		if (PGRAFT_SLOT_STATE(word) != PGRAFT_SLOT_FREE && PGRAFT_SLOT_GENERATION(word) == (uint32) (current >> 32))
			return false;
	}
	return pg_atomic_compare_exchange_u64(owner, &current, (uint64) generation << 32 | (slot_number + 1));
}

/* Marks a READY slot for the engine and wakes the worker. */
void
pgraft_slot_mark_ready(PgraftSlot *slot)
{
	uint32 number = (uint32) (slot - pgraft_slot(0));

	pg_atomic_fetch_or_u64(&pgraft_shared->ready[number / 64], UINT64CONST(1) << (number % 64));
	pgraft_wake_worker();
}

void
pgraft_count_read(void)
{
	pg_atomic_fetch_add_u64(&pgraft_shared->reads, 1);
}
