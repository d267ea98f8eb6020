/*
 * shared.h
 *	  Layout of the memory that sessions, the worker and its engine share.
 *
 * The header contains the place of each part, which shared.c computes.  The engine
 * maps the area as one direct buffer.  The build translates this file for Java; see
 * README.md.  Integers are in native byte order, and each part is aligned to 8 bytes.
 *
 * Writers:
 *   - header and slot words: any process, by atomic operations
 *   - contents of a slot: the side that the slot's state names (request.c)
 *   - status page and members: the engine, under a sequence number (status.c);
 *     the worker writes the fields about itself
 *   - leader lease and lease history: the engine (leader_lease.c)
 *   - events: the worker (events.c)
 *
 * Threads: any.  Locks: none, so that a crash of the JVM leaves nothing locked.
 */
#ifndef PGRAFT_SHARED_H
#define PGRAFT_SHARED_H

#include "port/atomics.h"

#include "shmem/failover_page.h"

#define PGRAFT_SLOTS_MAX		 4096
#define PGRAFT_LARGE_MAX		 64
#define PGRAFT_MEMBERS_MAX		 32
#define PGRAFT_LEASE_HISTORY_MAX 256
#define PGRAFT_EVENTS_MAX		 512

#define PGRAFT_SLOT_DATA_SIZE 8128
#define PGRAFT_LARGE_SIZE	  1310720

/* ---------- request slots ---------- */

typedef enum PgraftSlotState
{
	PGRAFT_SLOT_FREE = 0,
	PGRAFT_SLOT_CLAIMED = 1,
	PGRAFT_SLOT_READY = 2,
	PGRAFT_SLOT_TAKEN = 3,
	PGRAFT_SLOT_DONE = 4,
	PGRAFT_SLOT_ABANDONED = 5,
	PGRAFT_SLOT_UNATTENDED = 6 /* READY, but no session waits for the response */
} PgraftSlotState;

/* Slot word: state in 8 bits, worker epoch in 24, generation in 32. */
#define PGRAFT_SLOT_WORD(state, epoch, generation) \
	((uint64) (state) | ((uint64) (epoch) & 0xFFFFFF) << 8 | (uint64) (uint32) (generation) << 32)
#define PGRAFT_SLOT_STATE(word)				((PgraftSlotState) ((word) & 0xFF))
#define PGRAFT_SLOT_GENERATION(word)		((uint32) ((word) >> 32))
#define PGRAFT_SLOT_WITH_STATE(word, state) (((word) & ~UINT64CONST(0xFF)) | (uint64) (state))

/* Flags of in_large: the large buffer holds the request, the response. */
#define PGRAFT_LARGE_REQUEST  0x01
#define PGRAFT_LARGE_RESPONSE 0x02

typedef struct PgraftSlot
{
	pg_atomic_uint64 word;
	int32 procno; /* process to wake when the slot is DONE */
	int32 opcode;
	int32 request_len;
	int32 response_len;
	int32 large; /* number of its large buffer, -1: none */
	int32 in_large;
	int64 deadline_ns; /* BOOTTIME at which the session stops waiting */
	int64 reserved[3]; /* a slot fills two pages of memory */
	char data[PGRAFT_SLOT_DATA_SIZE];
} PgraftSlot;

/* ---------- status page ---------- */

typedef enum PgraftWorkerState
{
	PGRAFT_WORKER_STOPPED = 0,
	PGRAFT_WORKER_INITIALIZING = 1,
	PGRAFT_WORKER_RUNNING = 2, /* member of a cluster */
	PGRAFT_WORKER_STOPPING = 3,
	PGRAFT_WORKER_ERROR = 4,  /* no engine runs; see "message" */
	PGRAFT_WORKER_WAITING = 5 /* not yet a member of a cluster */
} PgraftWorkerState;

/* What the worker does after a round of the engine. */
typedef enum PgraftTick
{
	PGRAFT_TICK_CONTINUE = 0,
	PGRAFT_TICK_FAILED = 1, /* restart the worker */
	PGRAFT_TICK_STOPPED = 2 /* exit: the engine has stopped, as requested */
} PgraftTick;

/* Role of the node in Raft.  Java: org.pgraft.node.runtime.EngineStatus.Role. */
typedef enum PgraftRaftRole
{
	PGRAFT_RAFT_NONE = 0,
	PGRAFT_RAFT_FOLLOWER = 1,
	PGRAFT_RAFT_CANDIDATE = 2,
	PGRAFT_RAFT_LEADER = 3,
	PGRAFT_RAFT_LEARNER = 4
} PgraftRaftRole;

typedef enum PgraftMetricsState
{
	PGRAFT_METRICS_OFF = 0,
	PGRAFT_METRICS_SERVING = 1,
	PGRAFT_METRICS_FAILED = 2 /* the port could not be opened */
} PgraftMetricsState;

/* Log indexes are -1 if unknown.  Fields named _ns are on CLOCK_BOOTTIME. */
typedef struct PgraftStatus
{
	int64 sequence;		/* odd while the engine updates the page */
	int64 worker_epoch; /* counts worker starts since server start */
	int64 worker_state;
	int64 heartbeat_ns; /* last iteration of the worker's main loop */
	int64 worker_pid;	/* 0: no worker */
	int64 lease_term;	/* leader lease, see leader_lease.c */
	int64 lease_expiry_ns;
	int64 store_generation; /* 0: no store is open */
	int64 node_id;
	int64 role; /* a PgraftRaftRole */
	int64 term;
	int64 leader_id; /* 0: unknown */
	int64 last_log_index;
	int64 last_log_term;
	int64 first_log_index;
	int64 commit_index;
	int64 applied_index;
	int64 applied_term;
	int64 revision; /* -1: the store is closed */
	int64 compacted_revision;
	int64 snapshot_index;
	int64 snapshot_term;
	int64 snapshot_time_ms; /* Unix time, 0: no snapshot */
	int64 elections;
	int64 requests_ok;
	int64 requests_failed;
	int64 requests_unknown;
	int64 lease_rounds;
	int64 keys;
	int64 key_bytes;
	int64 store_size_bytes;
	int64 quota_bytes;
	int64 used_bytes;	 /* part of the quota used by current keys */
	int64 metrics_state; /* a PgraftMetricsState */
	int64 jvm_heap_used;
	int64 jvm_heap_max;
	int64 heartbeat_limit_ms; /* of pgraft.heartbeat_interval, 0: no engine has started */
	int64 members_count;
	int64 members_asof_ns; /* 0: not measured yet */
	int64 accepting_ns;	   /* last time that the server accepted
							* connections, 0: it does not now */
	char message[1024];	   /* UTF-8, NUL-terminated */
	char cluster_id[128];
	char cluster_version[16];
	char metrics_message[256];
} PgraftStatus;

/* Health of a member.  Java: org.pgraft.node.runtime.EngineStatus.Health. */
typedef enum PgraftHealth
{
	PGRAFT_HEALTH_UNKNOWN = 0,
	PGRAFT_HEALTH_HEALTHY = 1,
	PGRAFT_HEALTH_LAGGING = 2,
	PGRAFT_HEALTH_UNREACHABLE = 3,
	PGRAFT_HEALTH_REINSTALLED = 4
} PgraftHealth;

typedef struct PgraftMember
{
	int32 node_id;
	int32 port;
	int32 voter;
	int32 reachable;   /* -1: unknown */
	int64 match_index; /* here and below, -1: unknown */
	int64 next_index;
	int64 age_ms; /* age of its last answer at that time */
	int64 applied_index;
	int64 store_size;
	int64 term;
	int64 uptime_ms;
	char host[256];
	char name[64];
	char version[16];
	int64 health; /* a PgraftHealth */
} PgraftMember;

/* An interval in which this node held the leader lease. */
typedef struct PgraftLeaseInterval
{
	int64 term;
	int64 from_ns;
	int64 until_ns;
	int64 from_wall_ms;
	int64 ended; /* 0: still held, or expired */
} PgraftLeaseInterval;

/* Other ways in which an interval ended. */
#define PGRAFT_LEASE_CLEARED  1 /* the leader gave up the lease */
#define PGRAFT_LEASE_RELEASED 2 /* leadership transfer or shutdown */

typedef struct PgraftLeaseHistory
{
	int64 next; /* number of intervals so far */
	PgraftLeaseInterval entries[PGRAFT_LEASE_HISTORY_MAX];
} PgraftLeaseHistory;

/* ---------- events ---------- */

#define PGRAFT_EVENT_DETAIL_SIZE 488

typedef struct PgraftEvent
{
	pg_atomic_uint64 id; /* 0 while the entry is being written */
	int64 time_ms;		 /* Unix time */
	int64 kind;
	char detail[PGRAFT_EVENT_DETAIL_SIZE]; /* UTF-8, NUL-terminated */
} PgraftEvent;

typedef struct PgraftEvents
{
	pg_atomic_uint64 last; /* highest id, 0: no event yet */
	PgraftEvent entries[PGRAFT_EVENTS_MAX];
} PgraftEvents;

/* ---------- clients ---------- */

/* The last client that was authenticated in an entry of the array of processes; see catalog_locks.c. */
typedef struct PgraftClient
{
	int32 pid;
	int32 superuser;
	int32 command; /* of the program pgraft, as a superuser in the database postgres */
	int32 blocker; /* the worker ends this command because of that process */
} PgraftClient;

/* ---------- header ---------- */

typedef struct PgraftShared
{
	uint64 fingerprint; /* of the layout; stays first, so that each jar finds it */
	uint32 nslots;
	uint32 nlarge;
	uint32 large_size;
	uint32 reserved;
	uint64 off_status;
	uint64 off_lease_history;
	uint64 off_members;
	uint64 off_slots;
	uint64 off_large;
	uint64 total;
	/* Bitmap of the slots that became READY; the engine fetches and clears it. */
	pg_atomic_uint64 ready[PGRAFT_SLOTS_MAX / 64];
	pg_atomic_uint32 worker_procno; /* -1: no worker */
	uint32 reserved2;
	pg_atomic_uint64 reads; /* that sessions answered from the store */
	/* Owner of each large buffer: slot generation << 32 | (slot number + 1), or 0. */
	pg_atomic_uint64 large_owner[PGRAFT_LARGE_MAX];
	pg_atomic_uint64 corrupt_generation; /* the last one that a session found, or 0 */
	/* Sessions wait for a change of the store; the store has changed. */
	pg_atomic_uint64 watched;
	pg_atomic_uint64 store_changed;
	uint64 off_watchers;
	uint32 nwatch; /* 64-bit words in a bitmap of processes */
	uint32 reserved3;
	uint64 off_events;
	uint64 off_event_watchers;
	uint64 off_store_readers;
	/* TimestampTz.  Event ids restart at 1 when the area is created again. */
	int64 created_at;
	uint64 off_failover;
	uint64 off_poolers;	 /* see pooler_page.h */
	int64 next_start_ns; /* see restart_backoff.c */
	uint64 off_clients;
} PgraftShared;

extern PgraftShared *pgraft_shared;

#define PGRAFT_NS_PER_MS INT64CONST(1000000)
#define PGRAFT_NS_PER_S	 (1000 * PGRAFT_NS_PER_MS)

/*
 * Read and write a number that another process uses.  No later access precedes the read
 * (acquire), and no earlier one follows the write (release).  So a process that reads a
 * value also sees what its writer did before.  SharedMemory.java has the same pair.  A
 * write that must precede a read needs pg_memory_barrier().
 */
#define PGRAFT_READ(word)		  __atomic_load_n(&(word), __ATOMIC_ACQUIRE)
#define PGRAFT_WRITE(word, value) __atomic_store_n(&(word), (value), __ATOMIC_RELEASE)

/* Inline, because each statement needs it. */
static inline PgraftFailover *
pgraft_failover(void)
{
	return (PgraftFailover *) ((char *) pgraft_shared + pgraft_shared->off_failover);
}

extern void pgraft_shared_install_hooks(void);

extern PgraftStatus *pgraft_status(void);
extern PgraftMember *pgraft_member(int number);
extern PgraftSlot *pgraft_slot(uint32 number);
extern volatile PgraftClient *pgraft_client(int procno);
extern char *pgraft_large(int number);
extern pg_atomic_uint64 *pgraft_watchers(void);
extern pg_atomic_uint64 *pgraft_event_watchers(void);
extern pg_atomic_uint64 *pgraft_store_readers(void);
extern const PgraftLeaseHistory *pgraft_leases_held(void);
extern PgraftEvents *pgraft_events_area(void);
extern bool pgraft_find_primary(int64 epoch, char *upstream, Size size);

extern int64 pgraft_worker_epoch(void);
extern int64 pgraft_store_generation(void);

extern bool pgraft_large_claim(int number, PgraftSlot *slot);
extern void pgraft_slot_mark_ready(PgraftSlot *slot);
extern int64 pgraft_unix_ms(void);
extern void pgraft_wait_latch(long timeout_ms);
extern void pgraft_count_read(void);

/* The engine also calls these, on any thread.  They return at once, and raise no error. */
extern PGDLLEXPORT int64 pgraft_boottime(void);
extern PGDLLEXPORT void pgraft_set_latch_of(int32 procno);
extern PGDLLEXPORT void pgraft_wake_worker(void);

#endif /* PGRAFT_SHARED_H */
