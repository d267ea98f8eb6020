/*
 * failover_page.h
 *	  The part of the shared memory for failover; see shared.h.
 *
 * org.pgraft.worker.shmem.FailoverPage is the side of the engine.
 */
#ifndef PGRAFT_FAILOVER_PAGE_H
#define PGRAFT_FAILOVER_PAGE_H

#include "port/atomics.h"

#define PGRAFT_STANDBYS_MAX	  64
#define PGRAFT_SENDERS_MAX	  1024
#define PGRAFT_SLOT_NAME_SIZE 64

#define PGRAFT_STATUS_COLUMNS_SIZE 256

/* For what the engine runs queries, also without failover; see query/query.c. */
typedef enum PgraftQueryPurpose
{
	PGRAFT_QUERY_REQUIREMENTS = 0,
	PGRAFT_QUERY_USER_DATA = 1,
	PGRAFT_QUERY_DOCTOR = 2,
	PGRAFT_QUERY_ROLES = 3
} PgraftQueryPurpose;

#define PGRAFT_QUERIES 4

/* The last query for one purpose. */
typedef struct PgraftQuery
{
	/* Written by the engine. */
	int64 started; /* incremented when the next fields describe another query */
	int64 awaited; /* a session or an election waits for the result */
	int64 lock_timeout_ms;
	int64 oid; /* of the database; 0: use its name */
	char database[64];
	char text[8192];

	/* Written by the worker, and by the process that runs the query. */
	int64 finished;
	int64 refused;	   /* the error is about the database, and not about time or resources */
	char error[256];   /* empty: the rows are complete */
	char rows[131072]; /* a line for each row, with tabs between the columns */
} PgraftQuery;

/* The search for missing locales and libraries; see sql/check_databases.c. */
typedef struct PgraftDatabaseCheck
{
	/* Written by sessions that want a new result. */
	pg_atomic_uint64 requests;

	/* Written by the engine. */
	int64 finished_requests;
	int64 changed_ns; /* BOOTTIME of the last change of the results */
} PgraftDatabaseCheck;

/* Reloads and planned restarts; see failover/restart/maintenance.c. */
typedef struct PgraftMaintenance
{
	/* Written by the engine. */
	int64 reloads_wanted;
	int64 restart_wanted;
	int64 analyzing;	   /* after a major upgrade, clients wait for the statistics */
	int64 configured;	   /* the server has caught up with the cluster's configuration since its start */
	int64 closed_until_ns; /* before that, a standby serves no clients until this time; the postmaster sets it first */

	/* Written by the worker. */
	int64 reloads_done;
	int64 started; /* identifies the start of the postmaster */
	int64 restart_pending;
	int64 limits_wal; /* primary: see limits.c; PG_INT64_MAX: not known yet */
} PgraftMaintenance;

/* Trial starts; see failover/restart/start_check.c. */
typedef struct PgraftTrial
{
	/* Written by the worker. */
	int64 due_ns;	  /* the files have changed, so a trial shall begin after this time */
	int64 restart_ns; /* when the restart was ordered; 0 if none is */

	/* Written by the engine, in this order. */
	int64 failed;
	int64 result_ns; /* when that trial has begun */
} PgraftTrial;

/* What poolers learn from this server; see sql/pooler_funcs.c.  Written by the engine. */
typedef struct PgraftMembership
{
	int64 sequence;	  /* odd while the engine changes the rest, 0: not known yet */
	int64 generation; /* of the cluster, to which the data of this server belongs */
	int64 node_id;
	char members[9216]; /* id=host:port for each one, then id:removed, with spaces between them */
} PgraftMembership;

/* Where the engine finds the blocks in shared buffers; see worker/protect_buffers.c. */
typedef struct PgraftBuffers
{
	int64 descriptors; /* address of the first one */
	int64 descriptor_size;
	int64 count;
	int64 block_size;
	int64 segment_blocks;
	char tablespace_directory[64]; /* TABLESPACE_VERSION_DIRECTORY */
} PgraftBuffers;

/* What the server shall do.  Java: org.pgraft.database.localserver.PostgresServer.Action. */
typedef enum PgraftFailoverAction
{
	PGRAFT_FAILOVER_NONE = 0,
	PGRAFT_FAILOVER_INSPECT = 1, /* look for user data */
	PGRAFT_FAILOVER_FOLLOW = 2,	 /* stream from the primary */
	PGRAFT_FAILOVER_PROMOTE = 3,
	PGRAFT_FAILOVER_HAND_OVER = 4, /* finish commits, then restart */
	PGRAFT_FAILOVER_RESTART = 5,
	PGRAFT_FAILOVER_FENCE = 6, /* clients may not read, because the data has
								* diverged */
	PGRAFT_FAILOVER_STOP = 7,  /* stop as requested; no other server takes over */
	PGRAFT_FAILOVER_DRAIN = 8  /* as HAND_OVER; the engine permits the steps up to the poolers */
} PgraftFailoverAction;

/* Role of the server.  Java: org.pgraft.database.rules.ServerReport.Role. */
typedef enum PgraftServerRole
{
	PGRAFT_SERVER_PRIMARY = 0,
	PGRAFT_SERVER_STANDBY = 1,
	PGRAFT_SERVER_FAILED = 2 /* recovery has failed */
} PgraftServerRole;

/* What a server cannot solve alone.  Java: org.pgraft.database.localserver.PostgresServer.Problem. */
typedef enum PgraftServerProblem
{
	PGRAFT_PROBLEM_NONE = 0,
	PGRAFT_PROBLEM_INVALID_FILES = 1,  /* the configuration files contain errors */
	PGRAFT_PROBLEM_LOW_LIMITS = 2,	   /* replay needs a restart with higher settings */
	PGRAFT_PROBLEM_NO_FAILOVER = 3,	   /* the configuration files turn off pgraft or
										* failover; see guard.c */
	PGRAFT_PROBLEM_PREVENTS_START = 4, /* other errors in the configuration; see
										* start_check.c */
	PGRAFT_PROBLEM_FORKED = 5		   /* a restart must remove WAL; see delay.c */
} PgraftServerProblem;

/* With these problems, the server would not start again. */
#define PGRAFT_PREVENTS_START(problem) \
	((problem) == PGRAFT_PROBLEM_INVALID_FILES || (problem) == PGRAFT_PROBLEM_NO_FAILOVER || \
	 (problem) == PGRAFT_PROBLEM_PREVENTS_START)

/* Whether the server may start without pgraft.  See guard.c. */
typedef enum PgraftGuard
{
	PGRAFT_GUARD_UNKNOWN = 0, /* as before the start */
	PGRAFT_GUARD_KEEP = 1,	  /* it may not */
	PGRAFT_GUARD_REMOVE = 2	  /* it may */
} PgraftGuard;

/* Whether the server has data of users.  Java: org.pgraft.database.rules.ServerReport.UserData. */
typedef enum PgraftUserData
{
	PGRAFT_USER_DATA_UNKNOWN = 0,
	PGRAFT_USER_DATA_NONE = 1,
	PGRAFT_USER_DATA_PRESENT = 2
} PgraftUserData;

/* What it means if replay makes no progress from now on.  Java: org.pgraft.database.health.Replay.Stall. */
typedef enum PgraftReplayStall
{
	PGRAFT_STALL_NONE = 0,	/* no complete record waits, or replay is paused or delayed */
	PGRAFT_STALL_WAITS = 1, /* a session or a disk can be the cause */
	PGRAFT_STALL_HANGS = 2
} PgraftReplayStall;

/* The steps of hand_over.c.  Java: org.pgraft.database.localserver.HandOverSteps.Step. */
typedef enum PgraftHandOverStep
{
	PGRAFT_HAND_OVER_NONE = 0,
	PGRAFT_HAND_OVER_CHECKPOINT = 1,
	PGRAFT_HAND_OVER_TRIAL = 2,
	PGRAFT_HAND_OVER_POOLERS = 3,
	PGRAFT_HAND_OVER_COMMITS = 4,
	PGRAFT_HAND_OVER_ANSWERS = 5,
	PGRAFT_HAND_OVER_RESTART = 6
} PgraftHandOverStep;

/* How far a step is.  Java: org.pgraft.database.localserver.HandOverSteps.State. */
typedef enum PgraftStepState
{
	PGRAFT_STEP_WAITS = 0,
	PGRAFT_STEP_DONE = 1,
	PGRAFT_STEP_BLOCKED = 2,
	PGRAFT_STEP_UNCONFIRMED = 3,
	PGRAFT_STEP_OVERDUE = 4
} PgraftStepState;

/* See HandOverSteps.Progress. */
typedef struct PgraftHandOverProgress
{
	int64 step;
	int64 state;
	int64 since_ns;
	int64 flushed_ns;
	int64 interrupted_ns;
	int64 seen_ns;
} PgraftHandOverProgress;

typedef struct PgraftHandOver
{
	/* Written by the engine; see HandOverSteps.Order. */
	int64 last;
	int64 interrupted;
	int64 abandoned;

	/* Written by the worker. */
	int64 sequence; /* odd while it changes the progress */
	PgraftHandOverProgress progress;
} PgraftHandOver;

/* What probe.c does now. */
typedef enum PgraftProbeStep
{
	PGRAFT_PROBE_NONE = 0,
	PGRAFT_PROBE_CONNECT = 1,
	PGRAFT_PROBE_LOG = 2,
	PGRAFT_PROBE_READ = 3,
	PGRAFT_PROBE_SPACE = 4,
	PGRAFT_PROBE_WRITE = 5
} PgraftProbeStep;

/* Another member, as the leader knows it. */
typedef struct PgraftPeerServer
{
	int64 node_id;
	int64 wal_end;					  /* LSN; 0: unknown */
	char slot[PGRAFT_SLOT_NAME_SIZE]; /* its slot, and its application name */
} PgraftPeerServer;

/* A standby that is connected to this primary. */
typedef struct PgraftStandby
{
	int64 node_id;
	int64 flushed;	/* LSN */
	int64 heard_ns; /* BOOTTIME of its last reply */
} PgraftStandby;

/* See org.pgraft.database.health.requirements.LogicalSlots. */
typedef struct PgraftLogicalSlots
{
	int64 failover;
	int64 digest;
	int64 local;
	int64 copying;
	char first_local[PGRAFT_SLOT_NAME_SIZE];
} PgraftLogicalSlots;

/*
 * Failover of the PostgreSQL server.  The engine writes what the server shall
 * do, and the worker writes what it does.  An epoch is the timeline of its
 * primary.
 */
typedef struct PgraftFailover
{
	/* Written by the engine. */
	int64 lease_epoch; /* primary lease, 0: none */
	int64 lease_expiry_ns;
	int64 admitted_epoch; /* the primary of this epoch admits clients */
	int64 promised;		  /* epoch that the server shall promise */
	int64 action;		  /* epoch << 8 | PgraftFailoverAction */
	int64 text_sequence;  /* odd while the engine changes the texts and peers */
	int64 quorum_generation;
	int64 peers_count;
	char upstream[1536];			  /* connection string of the primary */
	char quorum[4608];				  /* synchronous_standby_names */
	char slot[PGRAFT_SLOT_NAME_SIZE]; /* slot of this server on the others */
	PgraftPeerServer peers[PGRAFT_STANDBYS_MAX];
	int64 primary_unarchived; /* unarchived_wal of the last primary, 0: unknown */
	int64 archived_timeline;  /* the WAL archive has the history files of all
							   * timelines between this server's and this one, 0:
							   * unknown */
	int64 fork_timeline;	  /* 0 while the position changes; see delay.c */
	int64 fork_position;	  /* where the primary's history leaves that timeline */
	int64 lost_lease_ns;	  /* lease_expiry_ns of a lease for whose renewal sessions
							   * do not wait, 0: none */
	int64 guard;			  /* a PgraftGuard */
	int64 catch_up;			  /* a switchover waits for this standby's replay */
	int64 records_wanted;	  /* incremented when the primary shall write a record */

	/* Written by the worker. */
	int64 readable; /* a standby may be read */

	/* Written by the WAL receiver. */
	int64 receiver_epoch;  /* epoch of the primary to which it connects, or
							* PG_INT64_MAX */
	int64 kept_promise;	   /* written by the worker: waited_epoch before it read
							* wal_end, or PG_INT64_MAX */
	int64 ended_epoch;	   /* the primary of this epoch has shut down, and this
							* server has all of its WAL */
	int64 own_wal;		   /* identifies the WAL that this server has written
							* as a primary; 0: it has streamed since */
	int64 needed_until_ns; /* until then, the majority needs this member */

	/* Written by the worker. */
	int64 report_sequence; /* odd while the worker changes the report */
	int64 role;			   /* a PgraftServerRole */
	int64 promoting;	   /* epoch for which the server ends its recovery, or has
							* ended it, 0: none */
	int64 promotable;	   /* no file is missing, and the data is consistent, also
							* if it cannot be read */
	int64 replaying;	   /* standby: can be read, and replays its WAL */
	int64 system_id;
	int64 timeline; /* of the last record */
	int64 wal_end;
	int64 received_wal;		/* standby: end of the WAL on its disk; it may not
							 * have replayed all of it */
	int64 received_epoch;	/* the timeline of received_wal */
	int64 received_promise; /* "promised" before these two were read; 0: the disk
							 * can have more WAL */
	int64 replay_stall;		/* a PgraftReplayStall */
	int64 flushed_wal;		/* end of a record on its disk; never decreases */
	int64 first_record;		/* primary: end of the first record of its
							 * timeline, or later */
	int64 oldest_wal;		/* start of the oldest WAL file */
	int64 unarchived_wal;	/* primary: start of the WAL that is not archived yet,
							 * 0: unknown */
	int64 archiving_failed; /* primary: the archiver makes no progress */
	int64 receiving;		/* standby: has heard from the primary a moment ago */
	int64 user_data;		/* a PgraftUserData; also written by the engine, on the same thread */
	int64 quorum_applied;	/* generation by which all processes count */
	int64 quorum_since;		/* end of the WAL at that time */
	int64 problem;			/* a PgraftServerProblem */
	char missing_file[256]; /* a file that this server has lost; empty: none */
	int64 delayed;			/* receives nothing until its delay has passed */
	int64 guarded;			/* the server does not start without pgraft */
	int64 standbys_count;
	PgraftStandby standbys[PGRAFT_STANDBYS_MAX];

	/* Written by the postmaster. */
	int64 stopping;			 /* the server shall stop: the signal; otherwise 0 */
	int64 stop_waits;		 /* the stop waits for other members; the worker resets it */
	int64 stop_wait_ends_ns; /* the end of pgraft.stop_wait */
	int64 stop_received;	 /* somebody has stopped the server; never reset */

	/*
	 * Written by sessions: number of commits that were not acknowledged, because
	 * the server was fenced meanwhile.
	 */
	pg_atomic_uint64 fenced_commits;

	/* Written by the probe; its progress also by other processes. */
	int64 probed_ns;  /* BOOTTIME of its last progress, 0: no complete attempt yet */
	int64 probe_step; /* a PgraftProbeStep */

	/* Written by the startup process. */
	int64 recovery_due_ns;	   /* recovery has failed: BOOTTIME of the next
								* attempt; otherwise 0 */
	char recovery_error[1024]; /* why recovery has failed */

	/* Written by the WAL receiver. */
	char replication_error[1024]; /* why it has not received data from the current
								   * primary; empty: it has, or has not tried yet */

	/* Written by the engine. */
	char problems[4096];					 /* see explain.c */
	int64 certificate_expiry;				 /* of the first certificate, in Unix time; 0: no TLS */
	char unused_slot[PGRAFT_SLOT_NAME_SIZE]; /* written by the worker; see unused_slots.c */
	int64 pause_holds_back_vacuum;			 /* the same */

	/* BOOTTIME of the reload whose TLS files PostgreSQL uses; 0: the start.  See tls_reload.c. */
	int64 tls_reload_ns;

	/* BOOTTIME of the last change of a role; see member_roles.c. */
	int64 roles_changed_ns;

	/* Written by the worker: the background workers that serve no parallel query; see reserved_worker.c. */
	int64 other_workers;

	/* Written by the worker: the process that delays an election or a promotion; empty: none. */
	char delayed_by[64];

	/* Written by the worker, as a part of the report; see status_columns.c. */
	char status_columns[PGRAFT_STATUS_COLUMNS_SIZE];

	/* See logical_slots.c. */
	PgraftLogicalSlots logical_slots; /* written by the worker, as a part of the report */
	int64 first_valid_slot;			  /* written by the engine, before the action: an LSN, 0: none */
	int64 first_valid_local_slot;	  /* the same for slots without the option failover */

	PgraftBuffers buffers;
	PgraftQuery queries[PGRAFT_QUERIES];
	PgraftDatabaseCheck database_check;
	PgraftHandOver hand_over;
	PgraftMaintenance maintenance;
	PgraftTrial trial;
	PgraftMembership membership;

	/* Not used by the engine. */
	int64 probe_pid;
	int64 worked;	/* since its start, the server has streamed, or was the primary */
	int64 evicting; /* a standby admits no sessions, because they block replay */
	int64 closing;	/* no new transactions, because another server takes over */

	/* See quick_shutdown.c. */
	int64 quick_shutdown; /* written by the worker: the shutdown writes no checkpoint */
	int64 shutting_down;  /* written by the postmaster: a fast shutdown has begun */

	/* Written by the WAL receiver. */
	int64 heard_ns;		/* BOOTTIME of the last message, 0: no stream */
	int64 waited_epoch; /* highest epoch for which it has waited after
						 * everything was replayed */
	int64 refused_ns;	/* BOOTTIME of the first attempt to connect that failed since
						 * the last success, 0: none */

	/* Written by PostgreSQL's slot sync worker. */
	int64 slot_sync; /* epoch of the primary to which it connects, and its
					  * process id << 32; 0: none */

	/*
	 * Written by the postmaster, the checkpointer and each WAL sender: the
	 * generation by which it counts.  A WAL sender adds its process id << 32.
	 */
	int64 postmaster_generation;
	int64 checkpointer_generation;
	int64 sender_generation[PGRAFT_SENDERS_MAX];

	/*
	 * Number of sessions for which a server that hands over waits.  Each commit
	 * writes it, so it is apart from the words that each statement reads.
	 */
	pg_atomic_uint32 committing;
} PgraftFailover;

#endif /* PGRAFT_FAILOVER_PAGE_H */
