/*
 * shared.h
 *	  Layout of the memory that sessions, the worker and its engine share.
 *
 * The header contains the place of each part, which shared.c computes.  The engine
 * maps the area as one direct buffer.  Its view of the layout is
 * org.pgraft.worker.SharedLayout; change both together and increment
 * PGRAFT_SHARED_VERSION.  Integers are in native byte order, and each part is aligned
 * to 8 bytes.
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

#define PGRAFT_SHARED_MAGIC		UINT64CONST(0x5047524146543031)
#define PGRAFT_SHARED_VERSION	11

#define PGRAFT_SLOTS_MAX		4096
#define PGRAFT_LARGE_MAX		64
#define PGRAFT_MEMBERS_MAX		32
#define PGRAFT_LEASE_HISTORY_MAX		256
#define PGRAFT_EVENTS_MAX		512

#define PGRAFT_SLOT_SIZE		8192
#define PGRAFT_SLOT_DATA_SIZE	8128
#define PGRAFT_LARGE_SIZE		1310720

/* ---------- request slots ---------- */

typedef enum PgraftSlotState
{
	PGRAFT_SLOT_FREE = 0,
	PGRAFT_SLOT_CLAIMED = 1,
	PGRAFT_SLOT_READY = 2,
	PGRAFT_SLOT_TAKEN = 3,
	PGRAFT_SLOT_DONE = 4,
	PGRAFT_SLOT_ABANDONED = 5,
	PGRAFT_SLOT_UNATTENDED = 6	/* READY, but no session waits for the response */
} PgraftSlotState;

/* Slot word: state in 8 bits, worker epoch in 24, generation in 32. */
#define PGRAFT_SLOT_WORD(state, epoch, generation) \
	((uint64) (state) | ((uint64) (epoch) & 0xFFFFFF) << 8 | \
	 (uint64) (uint32) (generation) << 32)
#define PGRAFT_SLOT_STATE(word)			((PgraftSlotState) ((word) & 0xFF))
#define PGRAFT_SLOT_GENERATION(word)	((uint32) ((word) >> 32))
#define PGRAFT_SLOT_WITH_STATE(word, state) \
	(((word) & ~UINT64CONST(0xFF)) | (uint64) (state))

/* Flags of in_large: the large buffer holds the request, the response. */
#define PGRAFT_LARGE_REQUEST	0x01
#define PGRAFT_LARGE_RESPONSE	0x02

typedef struct PgraftSlot
{
	pg_atomic_uint64 word;
	int32		procno;			/* process to wake when the slot is DONE */
	int32		opcode;
	int32		request_len;
	int32		response_len;
	int32		large;			/* number of its large buffer, -1: none */
	int32		in_large;
	int64		deadline_ns;	/* BOOTTIME at which the session stops waiting */
	int64		submitted_ns;
	int64		reserved[2];
	char		data[PGRAFT_SLOT_DATA_SIZE];
} PgraftSlot;

/* ---------- status page ---------- */

typedef enum PgraftWorkerState
{
	PGRAFT_WORKER_STOPPED = 0,
	PGRAFT_WORKER_INITIALIZING = 1,
	PGRAFT_WORKER_RUNNING = 2,	/* member of a cluster */
	PGRAFT_WORKER_STOPPING = 3,
	PGRAFT_WORKER_ERROR = 4,	/* no engine runs; see "message" */
	PGRAFT_WORKER_WAITING = 5	/* not yet a member of a cluster */
} PgraftWorkerState;

/* Log indexes are -1 if unknown.  Fields named _ns are on CLOCK_BOOTTIME. */
typedef struct PgraftStatus
{
	int64		sequence;		/* odd while the engine updates the page */
	int64		worker_epoch;	/* counts worker starts since server start */
	int64		worker_state;
	int64		heartbeat_ns;	/* last iteration of the worker's main loop */
	int64		worker_pid;		/* 0: no worker */
	int64		lease_term;		/* leader lease, see leader_lease.c */
	int64		lease_expiry_ns;
	int64		store_generation;	/* 0: no store is open */
	int64		node_id;
	int64		role;			/* see pgraft_role_name() */
	int64		term;
	int64		leader_id;		/* 0: unknown */
	int64		last_log_index;
	int64		last_log_term;
	int64		first_log_index;
	int64		commit_index;
	int64		applied_index;
	int64		applied_term;
	int64		revision;		/* -1: the store is closed */
	int64		compacted_revision;
	int64		snapshot_index;
	int64		snapshot_term;
	int64		snapshot_time_ms;	/* Unix time, 0: no snapshot */
	int64		elections;
	int64		requests_ok;
	int64		requests_failed;
	int64		requests_unknown;
	int64		lease_rounds;
	int64		keys;
	int64		key_bytes;
	int64		store_size_bytes;
	int64		quota_bytes;
	int64		used_bytes;		/* part of the quota used by current keys */
	int64		metrics_state;	/* 0 off, 1 serving, 2 failed */
	int64		jvm_heap_used;
	int64		jvm_heap_max;
	int64		members_count;
	int64		members_asof_ns;	/* 0: not measured yet */
	int64		accepting_ns;	/* last time that the server accepted
								 * connections, 0: it does not now */
	char		message[512];	/* UTF-8, NUL-terminated */
	char		cluster_id[128];
	char		metrics_message[256];
} PgraftStatus;

/* Health of a member, in the order of org.pgraft.common.EngineStatus.Health. */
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
	int32		node_id;
	int32		port;
	int32		voter;
	int32		reachable;		/* -1: unknown */
	int64		match_index;	/* here and below, -1: unknown */
	int64		next_index;
	int64		age_ms;			/* age of its last answer at that time */
	int64		applied_index;
	int64		store_size;
	int64		term;
	int64		uptime_ms;
	char		host[256];
	char		name[64];
	int64		health;			/* a PgraftHealth */
} PgraftMember;

/* An interval in which this node held the leader lease. */
typedef struct PgraftLeaseInterval
{
	int64		term;
	int64		from_ns;
	int64		until_ns;
	int64		from_wall_ms;
	int64		ended;			/* 0: still held, or expired */
} PgraftLeaseInterval;

/* Other ways in which an interval ended. */
#define PGRAFT_LEASE_CLEARED	1	/* the leader gave up the lease */
#define PGRAFT_LEASE_RELEASED	2	/* leadership transfer or shutdown */

typedef struct PgraftLeaseHistory
{
	int64		next;			/* number of intervals so far */
	PgraftLeaseInterval entries[PGRAFT_LEASE_HISTORY_MAX];
} PgraftLeaseHistory;

/* ---------- events ---------- */

#define PGRAFT_EVENT_DETAIL_SIZE	488

typedef struct PgraftEvent
{
	pg_atomic_uint64 id;		/* 0 while the entry is being written */
	int64		time_ms;		/* Unix time */
	int64		kind;
	char		detail[PGRAFT_EVENT_DETAIL_SIZE];	/* UTF-8, NUL-terminated */
} PgraftEvent;

typedef struct PgraftEvents
{
	pg_atomic_uint64 last;		/* highest id, 0: no event yet */
	/* The notifier has sent the events up to this id; PG_UINT64_MAX: none yet. */
	pg_atomic_uint64 notified;
	/* The notifier next sends the changes of this revision; 0: not known yet. */
	pg_atomic_uint64 notified_revision;
	PgraftEvent entries[PGRAFT_EVENTS_MAX];
} PgraftEvents;

/* ---------- failover ---------- */

#define PGRAFT_STANDBYS_MAX		64
#define PGRAFT_SENDERS_MAX		1024
#define PGRAFT_SLOT_NAME_SIZE	64

/* What the server shall do, in the order of org.pgraft.worker.FailoverPage.Action. */
typedef enum PgraftFailoverAction
{
	PGRAFT_FAILOVER_NONE = 0,
	PGRAFT_FAILOVER_INSPECT = 1,	/* look for user data */
	PGRAFT_FAILOVER_FOLLOW = 2, /* stream from the primary */
	PGRAFT_FAILOVER_PROMOTE = 3,
	PGRAFT_FAILOVER_HAND_OVER = 4,	/* finish commits, then restart */
	PGRAFT_FAILOVER_RESTART = 5,
	PGRAFT_FAILOVER_FENCE = 6,	/* clients may not read, because the data has
									 * diverged */
	PGRAFT_FAILOVER_STOP = 7	/* stop as requested; no other server takes over */
} PgraftFailoverAction;

/* Role of the server, in the order of org.pgraft.failover.ServerReport.Role. */
typedef enum PgraftServerRole
{
	PGRAFT_SERVER_PRIMARY = 0,
	PGRAFT_SERVER_STANDBY = 1,
	PGRAFT_SERVER_FAILED = 2	/* recovery has failed */
} PgraftServerRole;

/* What a server cannot solve alone, in the order of org.pgraft.failover.PostgresServer.Problem. */
typedef enum PgraftServerProblem
{
	PGRAFT_PROBLEM_NONE = 0,
	PGRAFT_PROBLEM_FILES = 1,	/* the configuration files contain errors */
	PGRAFT_PROBLEM_LIMITS = 2,	/* replay needs a restart with higher settings */
	PGRAFT_PROBLEM_GUARD = 3,	/* the configuration files turn off pgraft or
								 * failover; see guard.c */
	PGRAFT_PROBLEM_START = 4,	/* other errors in the configuration; see
								 * start_check.c */
	PGRAFT_PROBLEM_FORKED = 5	/* a restart must remove WAL; see delay.c */
} PgraftServerProblem;

/* With these problems, the server would not start again. */
#define PGRAFT_PREVENTS_START(problem) \
	((problem) == PGRAFT_PROBLEM_FILES || (problem) == PGRAFT_PROBLEM_GUARD || (problem) == PGRAFT_PROBLEM_START)

/* Whether the server may start without pgraft.  See guard.c. */
typedef enum PgraftGuard
{
	PGRAFT_GUARD_UNKNOWN = 0,	/* as before the start */
	PGRAFT_GUARD_KEEP = 1,		/* it may not */
	PGRAFT_GUARD_REMOVE = 2		/* it may */
} PgraftGuard;

/* In the order of org.pgraft.failover.ServerReport.UserData. */
typedef enum PgraftUserData
{
	PGRAFT_USER_DATA_UNKNOWN = 0,
	PGRAFT_USER_DATA_NONE = 1,
	PGRAFT_USER_DATA_PRESENT = 2
} PgraftUserData;

/* What probe.c does now, in the order of org.pgraft.failover.ServerReport.Fault. */
typedef enum PgraftProbeStep
{
	PGRAFT_PROBE_CONNECT = 1,
	PGRAFT_PROBE_LOG = 2,
	PGRAFT_PROBE_READ = 3,
	PGRAFT_PROBE_SPACE = 4,
	PGRAFT_PROBE_WRITE = 5
} PgraftProbeStep;

/* Another member, as the leader knows it. */
typedef struct PgraftPeerServer
{
	int64		node_id;
	int64		wal_end;		/* LSN; 0: unknown */
	char		slot[PGRAFT_SLOT_NAME_SIZE];	/* its slot, and its application name */
} PgraftPeerServer;

/* A standby that is connected to this primary. */
typedef struct PgraftStandby
{
	int64		node_id;
	int64		flushed;		/* LSN */
	int64		heard_ns;		/* BOOTTIME of its last reply */
} PgraftStandby;

/*
 * Failover of the PostgreSQL server.  The engine writes what the server shall
 * do, and the worker writes what it does.  An epoch is the timeline of its
 * primary.
 */
typedef struct PgraftFailover
{
	/* Written by the engine. */
	int64		lease_epoch;	/* primary lease, 0: none */
	int64		lease_expiry_ns;
	int64		admitted_epoch; /* the primary of this epoch admits clients */
	int64		promised;		/* epoch that the server shall promise */
	int64		action;			/* epoch << 8 | PgraftFailoverAction */
	int64		text_sequence;	/* odd while the engine changes the texts and peers */
	int64		quorum_generation;
	int64		peers_count;
	char		upstream[1536];	/* connection string of the primary */
	char		quorum[4608];	/* synchronous_standby_names */
	char		slot[PGRAFT_SLOT_NAME_SIZE];	/* slot of this server on the others */
	PgraftPeerServer peers[PGRAFT_STANDBYS_MAX];
	int64		primary_unarchived; /* unarchived_wal of the last primary, 0: unknown */
	int64		archived_timeline;	/* the WAL archive has the history files of all
									 * timelines between this server's and this one, 0:
									 * unknown */
	int64		fork_timeline;	/* 0 while the position changes; see delay.c */
	int64		fork_position;	/* where the primary's history leaves that timeline */
	int64		lost_lease_ns;	/* lease_expiry_ns of a lease for whose renewal sessions
								 * do not wait, 0: none */
	int64		guard;			/* a PgraftGuard */

	/* Written by the worker. */
	int64		readable;		/* a standby may be read */

	/* Written by the WAL receiver. */
	int64		receiver_epoch; /* epoch of the primary to which it connects, or
								 * PG_INT64_MAX */
	int64		kept_promise;	/* written by the worker: waited_epoch before it read
								 * wal_end, or PG_INT64_MAX */
	int64		ended_epoch;	/* the primary of this epoch has shut down, and this
								 * server has all of its WAL */
	int64		own_wal;		/* identifies the WAL that this server has written
								 * as a primary; 0: it has streamed since */

	/* Written by the worker. */
	int64		report_sequence;	/* odd while the worker changes the report */
	int64		role;			/* a PgraftServerRole */
	int64		promoting;		/* epoch for which the server ends its recovery, or has
								 * ended it, 0: none */
	int64		promotable;		/* no file is missing, and the data is consistent, also
								 * if it cannot be read */
	int64		replaying;		/* standby: can be read, and replays its WAL */
	int64		system_id;
	int64		timeline;		/* of the last record */
	int64		wal_end;
	int64		received_wal;	/* standby: end of the WAL on its disk; it may not
								 * have replayed all of it */
	int64		flushed_wal;	/* end of a record on its disk; never decreases */
	int64		first_record;	/* primary: end of the first record of its
								 * timeline, or later */
	int64		oldest_wal;		/* start of the oldest WAL file */
	int64		unarchived_wal; /* primary: start of the WAL that is not archived yet,
								 * 0: unknown */
	int64		archiving_failed;	/* primary: the archiver makes no progress */
	int64		receiving;		/* standby: has heard from the primary a moment ago */
	int64		user_data;		/* a PgraftUserData */
	int64		quorum_applied; /* generation by which all processes count */
	int64		quorum_since;	/* end of the WAL at that time */
	int64		problem;		/* a PgraftServerProblem */
	char		missing_file[256];	/* a file that this server has lost; empty: none */
	int64		delayed;		/* receives nothing until its delay has passed */
	int64		guarded;		/* the server does not start without pgraft */
	int64		standbys_count;
	PgraftStandby standbys[PGRAFT_STANDBYS_MAX];

	/* Written by the postmaster. */
	int64		stopping;		/* the server shall stop: the signal; otherwise 0 */

	/*
	 * Written by sessions: number of commits that were not acknowledged, because
	 * the server was fenced meanwhile.
	 */
	pg_atomic_uint64 fenced_commits;

	/* Written by the probe; its progress also by other processes. */
	int64		probed_ns;		/* BOOTTIME of its last progress, 0: no complete attempt yet */
	int64		probe_step;		/* a PgraftProbeStep */

	/* Written by the startup process. */
	int64		recovery_due_ns;	/* recovery has failed: BOOTTIME of the next
									 * attempt; otherwise 0 */
	char		recovery_error[1024];	/* why recovery has failed */

	/* Written by the WAL receiver. */
	char		replication_error[1024];	/* why it has not received data from the current
											 * primary; empty: it has, or has not tried yet */

	/* Written by the engine. */
	char		problems[4096]; /* see explain.c */
	int64		certificate_expiry; /* of the first certificate, in Unix time; 0: no TLS */
	char		unused_slot[PGRAFT_SLOT_NAME_SIZE]; /* written by the worker; see unused_slots.c */

	/* Written by the worker: the process that delays an election or a promotion; empty: none. */
	char		delayed_by[64];

	/* Not used by the engine. */
	int64		probe_pid;
	int64		closing;		/* no new transactions, because another server takes over */

	/* Written by the WAL receiver. */
	int64		heard_ns;		/* BOOTTIME of the last message, 0: no stream */
	int64		waited_epoch;	/* highest epoch for which it has waited after
								 * everything was replayed */
	int64		refused_ns;		/* BOOTTIME of the first attempt to connect that failed since
								 * the last success, 0: none */

	/* Written by PostgreSQL's slot sync worker. */
	int64		slot_sync;		/* epoch of the primary to which it connects, and its
								 * process id << 32; 0: none */

	/*
	 * Written by the postmaster, the checkpointer and each WAL sender: the
	 * generation by which it counts.  A WAL sender adds its process id << 32.
	 */
	int64		postmaster_generation;
	int64		checkpointer_generation;
	int64		sender_generation[PGRAFT_SENDERS_MAX];

	/*
	 * Number of sessions for which a server that hands over waits.  Each commit
	 * writes it, so it is apart from the words that each statement reads.
	 */
	pg_atomic_uint32 committing;
} PgraftFailover;

/* ---------- header ---------- */

typedef struct PgraftShared
{
	uint64		magic;
	uint32		version;
	uint32		nslots;
	uint32		slot_size;
	uint32		nlarge;
	uint32		large_size;
	uint32		reserved;
	uint64		off_status;
	uint64		off_lease_history;
	uint64		off_members;
	uint64		off_slots;
	uint64		off_large;
	uint64		total;
	/* Bitmap of the slots that became READY; the engine fetches and clears it. */
	pg_atomic_uint64 ready[PGRAFT_SLOTS_MAX / 64];
	pg_atomic_uint32 worker_procno; /* -1: no worker */
	uint32		reserved2;
	pg_atomic_uint64 reads;		/* that sessions answered from the store */
	/* Owner of each large buffer: slot generation << 32 | (slot number + 1), or 0. */
	pg_atomic_uint64 large_owner[PGRAFT_LARGE_MAX];
	pg_atomic_uint64 corrupt_generation;	/* the last one that a session found, or 0 */
	/* Sessions wait for a change of the store; the store has changed. */
	pg_atomic_uint64 watched;
	pg_atomic_uint64 store_changed;
	uint64		off_watchers;
	uint32		nwatch;			/* 64-bit words in a bitmap of processes */
	pg_atomic_uint32 notifier_procno;	/* -1: no notifier */
	uint64		off_events;
	uint64		off_event_watchers;
	uint64		off_store_readers;
	/* TimestampTz.  Event ids restart at 1 when the area is created again. */
	int64		created_at;
	uint64		off_failover;
	uint64		off_poolers;	/* see pooler_page.h */
} PgraftShared;

extern PgraftShared *pgraft_shared;

#define PGRAFT_NS_PER_MS		INT64CONST(1000000)
#define PGRAFT_NS_PER_S			(1000 * PGRAFT_NS_PER_MS)

/* Reads an int64 that another process changes. */
#define PGRAFT_READ(word)		(*(const volatile int64 *) &(word))

extern void pgraft_shared_install_hooks(void);

extern PgraftStatus *pgraft_status(void);
extern PgraftMember *pgraft_member(int number);
extern PgraftSlot *pgraft_slot(uint32 number);
extern char *pgraft_large(int number);
extern pg_atomic_uint64 *pgraft_watchers(void);
extern pg_atomic_uint64 *pgraft_event_watchers(void);
extern pg_atomic_uint64 *pgraft_store_readers(void);
extern const PgraftLeaseHistory *pgraft_leases_held(void);
extern PgraftEvents *pgraft_events_area(void);
extern PgraftFailover *pgraft_failover(void);
extern bool pgraft_find_primary(int64 epoch, char *upstream, Size size);

extern int64 pgraft_worker_epoch(void);
extern int64 pgraft_store_generation(void);

extern bool pgraft_large_claim(int number, PgraftSlot *slot);
extern void pgraft_slot_mark_ready(PgraftSlot *slot);
extern void pgraft_wait_latch(long timeout_ms);
extern void pgraft_count_read(void);

/* The engine also calls these, on any thread.  They return at once, and raise no error. */
extern PGDLLEXPORT int64 pgraft_boottime(void);
extern PGDLLEXPORT void pgraft_set_latch_of(int32 procno);
extern PGDLLEXPORT void pgraft_wake_worker(void);

#endif							/* PGRAFT_SHARED_H */
