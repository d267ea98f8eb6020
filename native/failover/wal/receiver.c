/*
 * receiver.c
 *	  The WAL receiver streams from the primary that the engine names.
 *
 * The library wraps the functions with which the WAL receiver connects and
 * confirms WAL.  When the startup process has replayed all WAL of this server,
 * it starts the WAL receiver, which then waits here for a primary.  So a waiting
 * WAL receiver shows that replay is complete, and that the server confirms no
 * WAL to a primary of an earlier epoch.
 *
 * A primary that has shut down does not return in its epoch, so the WAL receiver
 * waits until there is another one.
 *
 * Threads: the WAL receiver, and the worker's main thread for
 * pgraft_receiver_end_old().  Locks: the spinlock of WalRcv.
 */
#include "prelude.h"

#include <signal.h>

#include "access/timeline.h"
#include "access/xlogrecovery.h"
#include "port/pg_bswap.h"
#include "replication/walreceiver.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "failover/fence/explain.h"
#include "failover/wal/paused_receiver.h"
#include "failover/wal/receiver.h"
#include "failover/wal/replay.h"
#include "failover/restart/restart.h"
#include "failover/wal/segment.h"
#include "failover/wal/slot_sync.h"
#include "failover/restart/standby.h"
#include "shmem/shared.h"

#if PG_VERSION_NUM >= 190000
#define WAKE_RECEIVER() WalRcvRequestApplyReply()
#else
#define WAKE_RECEIVER() WalRcvForceReply()
#endif

#define WAIT_MS		 5
#define RETRY_MS	 20
#define RETRY_MS_MAX 1000

/* Value of receiver_epoch while the WAL receiver waits.  It keeps every promise. */
#define NOT_CONNECTED PG_INT64_MAX

/* How often recovery may ask for the same WAL of an earlier timeline. */
#define REPEATED_MAX 3

#define CONNECT_TIMEOUT_NS (10 * PGRAFT_NS_PER_S)

/* How often the primary must send something, and after which time it is silent. */
#define ANSWER_INTERVAL_NS (300 * PGRAFT_NS_PER_MS)
#define SILENT_NS		   (700 * PGRAFT_NS_PER_MS)

/*
 * After this time without any message, the WAL receiver connects again.  Each attempt
 * without success doubles it, because the primary can need longer to accept a
 * connection, for example to resolve host names for log_hostname.
 */
#define RECONNECT_NS	 (5 * PGRAFT_NS_PER_S)
#define RECONNECT_NS_MAX (8 * RECONNECT_NS)

static WalReceiverFunctionsType *original;
static WalReceiverFunctionsType wrapped;

/* Epoch of the primary to which this WAL receiver is connected. */
static int64 connected_epoch = 0;

/* Format of a confirmation: 'r', the positions written, flushed and replayed, the time, and a flag. */
#define STATUS_FLUSHED	(1 + sizeof(int64))
#define STATUS_REPLAYED (1 + 2 * sizeof(int64))
#define STATUS_TIME		(1 + 3 * sizeof(int64))
#define STATUS_LENGTH	((int) (STATUS_TIME + sizeof(int64) + 1))

/* The timeline that it streams. */
static TimeLineID streamed_timeline = 0;

static void
sleep_ms(long ms)
{
	PGRAFT_RECEIVER_INTERRUPTS();
	pgraft_wait_latch(ms);
	PGRAFT_RECEIVER_INTERRUPTS();
}

/*
 * Returns the connection string of the primary of an epoch, or NULL.  Before the first
 * epoch, this is the primary that this server's own settings name.  Confirmations to
 * that one count for nothing.
 */
static const char *
find_primary(int64 epoch, char *upstream, Size size)
{
	if (epoch != PGRAFT_NO_CLUSTER)
		return pgraft_find_primary(epoch, upstream, size) ? upstream : NULL;
	return PGRAFT_READ(pgraft_failover()->action) == PGRAFT_FAILOVER_FOLLOW ? pgraft_standby_own_primary() : NULL;
}

/*
 * Waits until the engine names the primary of the promised epoch, and returns
 * its connection string.
 */
static char *
wait_for_primary(void)
{
	PgraftFailover *failover = pgraft_failover();
	char upstream[sizeof(failover->upstream)];

	for (;;)
	{
		int64 promised = PGRAFT_READ(failover->promised);
		const char *primary;

		failover->receiver_epoch = NOT_CONNECTED;
		pg_memory_barrier();
		pgraft_paused_receiver_check(promised);
		if (failover->waited_epoch != promised)
		{
			failover->waited_epoch = promised;
			/* It is one of the last primary. */
			failover->replication_error[0] = '\0';
			failover->refused_ns = 0;
			pgraft_wake_worker();
		}
		primary = find_primary(promised, upstream, sizeof(upstream));
		if (primary != NULL)
		{
			connected_epoch = promised;
			failover->receiver_epoch = promised;
			return pstrdup(primary);
		}
		sleep_ms(WAIT_MS);
	}
}

/*
 * After a shutdown of the primary, the timeline of the next epoch forks at the end
 * of this server's WAL.  So the segment can be copied while the new primary is
 * promoted.  Later timelines can contain WAL that this server does not have yet.
 * With such a file, recovery would fail.
 */
static void
prepare_timeline(void)
{
	TimeLineID replayed;
	XLogRecPtr end = GetXLogReplayRecPtr(&replayed);

	if (pgraft_failover()->ended_epoch == replayed && connected_epoch == (int64) replayed + 1)
		pgraft_segment_copy_start((TimeLineID) connected_epoch, end);
}

#if PG_VERSION_NUM >= 170000
#define CONNECT_PARAMETERS \
	const char *conninfo, bool replication, bool logical, bool must_use_password, const char *appname, char **err
#define CONNECT_ARGUMENTS conninfo, replication, logical, must_use_password, appname, err
#elif PG_VERSION_NUM >= 160000
#define CONNECT_PARAMETERS const char *conninfo, bool logical, bool must_use_password, const char *appname, char **err
#define CONNECT_ARGUMENTS  conninfo, logical, must_use_password, appname, err
#else
#define CONNECT_PARAMETERS const char *conninfo, bool logical, const char *appname, char **err
#define CONNECT_ARGUMENTS  conninfo, logical, appname, err
#endif

/*
 * Waits before the next attempt to connect, for a tenth of the time since the first
 * one that failed.  A new primary is reached at once, and one that refuses this server
 * for longer, for example because of a wrong password, does not fill its log.
 */
static void
pause_after_refusal(void)
{
	PgraftFailover *failover = pgraft_failover();
	int64 now = pgraft_boottime();

	if (failover->refused_ns == 0)
		failover->refused_ns = now;
	sleep_ms(Min(Max((now - failover->refused_ns) / 1000000 / 10, RETRY_MS), RETRY_MS_MAX));
}

/*
 * Connects to the primary.  Retries here, because PostgreSQL waits for
 * wal_retrieve_retry_interval before it starts another WAL receiver.
 */
static WalReceiverConn *
connect_to_primary(CONNECT_PARAMETERS)
{
	int64 give_up = pgraft_boottime() + CONNECT_TIMEOUT_NS;

#if PG_VERSION_NUM >= 170000
	if (AmLogicalSlotSyncWorkerProcess())
		conninfo = pgraft_slot_sync_prepare();
#endif
	if (!AmWalReceiverProcess())
		return (original->walrcv_connect)(CONNECT_ARGUMENTS);
	pgraft_paused_receiver_init(conninfo);
	pgraft_failover()->heard_ns = 0;
	for (;;)
	{
		WalReceiverConn *connection;

		conninfo = wait_for_primary();
		prepare_timeline();
		*err = NULL;
		connection = (original->walrcv_connect)(CONNECT_ARGUMENTS);
		if (connection != NULL)
		{
			pgraft_failover()->refused_ns = 0;
			return connection;
		}
		pgraft_explain_replication_error(*err);
		/* The worker need not end this process, which promises the next epoch when it tries again. */
		pgraft_failover()->receiver_epoch = NOT_CONNECTED;
		if (pgraft_boottime() > give_up)
			return NULL;
		pause_after_refusal();
	}
}

/* The last confirmation that was sent, and when. */
static char last_status[STATUS_LENGTH];
static int64 last_status_ns = 0;

/*
 * Sends a message, unless this server has promised a later epoch.
 *
 * The last byte of a confirmation requests an answer.  Regular answers show that
 * the primary is alive.
 */
static void
confirm(WalReceiverConn *connection, const char *buffer, int length)
{
	if (!AmWalReceiverProcess())
	{
		(original->walrcv_send)(connection, buffer, length);
		return;
	}
	pg_memory_barrier();
	if (connected_epoch < PGRAFT_READ(pgraft_failover()->promised))
		ereport(FATAL, (errcode(ERRCODE_ADMIN_SHUTDOWN),
						errmsg("terminating walreceiver because another primary is being elected")));
	if (buffer[0] == 'r' && length == STATUS_LENGTH)
	{
		int64 now = pgraft_boottime();

		memmove(last_status, buffer, length);
		/*
		 * A server that is being promoted also sends the start of a record that was never completed.  On the new
		 * timeline, that position would count as flushed.
		 */
		if (streamed_timeline < connected_epoch)
			for (int i = 0; i < 2; i++)
				memcpy(last_status + 1 + i * sizeof(int64), last_status + STATUS_REPLAYED, sizeof(int64));
		/*
		 * This server counts for commits also while its replay is paused.  Those with synchronous_commit = remote_apply
		 * would wait until somebody resumes it.
		 */
		else if (pgraft_replay_is_paused())
			memcpy(last_status + STATUS_REPLAYED, last_status + STATUS_FLUSHED, sizeof(int64));
		if (now - last_status_ns >= ANSWER_INTERVAL_NS / 2)
		{
			last_status[length - 1] = 1;
			last_status_ns = now;
		}
		buffer = last_status;
	}
	(original->walrcv_send)(connection, buffer, length);
}

/*
 * Repeats the last confirmation if it is too old.  PostgreSQL sends one only every
 * wal_receiver_status_interval if there is no new WAL.
 */
static void
repeat_status(WalReceiverConn *connection)
{
	int64 now = pg_hton64(GetCurrentTimestamp());

	if (last_status[0] == '\0' || pgraft_boottime() - last_status_ns < ANSWER_INTERVAL_NS)
		return;
	memcpy(last_status + STATUS_TIME, &now, sizeof(now));
	confirm(connection, last_status, STATUS_LENGTH);
}

/*
 * Receives a message.
 *
 * A primary ends the stream of its current timeline only at the end of a shutdown,
 * when this server has flushed its last record.  It cannot continue the epoch,
 * because every server starts as a standby.
 */
static int
receive(WalReceiverConn *connection, char **buffer, pgsocket *socket)
{
	int length = (original->walrcv_receive)(connection, buffer, socket);
	PgraftFailover *failover = pgraft_failover();

	if (!AmWalReceiverProcess())
		return length;
	pgraft_paused_receiver_check(PGRAFT_READ(failover->promised));
	if (length == 0)
		repeat_status(connection);
	else if (length > 0)
	{
		failover->heard_ns = pgraft_boottime();
		failover->replication_error[0] = '\0';
	}
	else
	{
		failover->heard_ns = 0;
		if (streamed_timeline == connected_epoch)
			failover->ended_epoch = connected_epoch;
		pgraft_wake_worker();
	}
	return length;
}

static void
disconnect(WalReceiverConn *connection)
{
	if (AmWalReceiverProcess())
	{
		pgraft_failover()->heard_ns = 0;
		/* Otherwise the worker would end the next WAL receiver before it waits. */
		pgraft_failover()->receiver_epoch = NOT_CONNECTED;
		pgraft_wake_worker();
	}
	(original->walrcv_disconnect)(connection);
}

/*
 * Whether recovery waits for a timeline that the primary does not have.  This
 * happens if it has received only the history file of another primary, which has
 * failed since.
 */
static bool
expects_other_timeline(TimeLineID timeline, XLogRecPtr start)
{
	static TimeLineID last_timeline = 0;
	static XLogRecPtr last_start = InvalidXLogRecPtr;
	static int repeated = 0;

	if (timeline >= connected_epoch || !existsTimeLineHistory(connected_epoch))
		return false;
	if (!tliInHistory(timeline, readTimeLineHistory(connected_epoch)))
		return true;
	repeated = timeline == last_timeline && start == last_start ? repeated + 1 : 0;
	last_timeline = timeline;
	last_start = start;
	return repeated >= REPEATED_MAX;
}

/* A restarted server recovers to the latest timeline that it knows. */
static void
restart_recovery(void)
{
	while (PGRAFT_PREVENTS_START(PGRAFT_READ(pgraft_failover()->problem)))
		sleep_ms(RETRY_MS);
	ereport(LOG, (errmsg("restarting, because recovery expects a timeline that the primary does not have")));
	pgraft_restart_request();
	for (;;)
		sleep_ms(RETRY_MS);
}

/*
 * Updates pg_stat_wal_receiver.  Whenever the startup process asks for WAL, it stores
 * primary_slot_name there, and in some minor releases also primary_conninfo.  Both are
 * only placeholders.
 */
static void
show_connection(WalReceiverConn *connection, const char *slot)
{
	/* Passwords are hidden in the result. */
	char *conninfo = walrcv_get_conninfo(connection);

	SpinLockAcquire(&WalRcv->mutex);
	strlcpy(WalRcv->slotname, slot, sizeof(WalRcv->slotname));
	strlcpy(WalRcv->conninfo, conninfo != NULL ? conninfo : "", sizeof(WalRcv->conninfo));
	SpinLockRelease(&WalRcv->mutex);
	if (conninfo != NULL)
		pfree(conninfo);
}

static bool
start_streaming(WalReceiverConn *connection, const WalRcvStreamOptions *options)
{
	WalRcvStreamOptions own = *options;
	char slot[PGRAFT_SLOT_NAME_SIZE];

	if (!AmWalReceiverProcess())
		return (original->walrcv_startstreaming)(connection, options);
	streamed_timeline = options->proto.physical.startpointTLI;
	if (connected_epoch != PGRAFT_NO_CLUSTER)
	{
		if (expects_other_timeline(streamed_timeline, options->startpoint))
			restart_recovery();
		pgraft_segment_copy_start(streamed_timeline, options->startpoint);
		pgraft_standby_follows();
		own.startpoint = pgraft_segment_first_missing(streamed_timeline, options->startpoint);
	}
	strlcpy(slot, connected_epoch == PGRAFT_NO_CLUSTER ? pgraft_standby_own_slot() : pgraft_failover()->slot,
			sizeof(slot));
	own.slotname = slot[0] == '\0' ? NULL : slot;
	show_connection(connection, slot);
	return (original->walrcv_startstreaming)(connection, &own);
}

/* Called while the library is preloaded. */
void
pgraft_receiver_install(void)
{
	load_file("libpqwalreceiver", false);
	original = WalReceiverFunctions;
	wrapped = *original;
	wrapped.walrcv_connect = connect_to_primary;
	wrapped.walrcv_startstreaming = start_streaming;
	wrapped.walrcv_send = confirm;
	wrapped.walrcv_receive = receive;
	wrapped.walrcv_disconnect = disconnect;
	WalReceiverFunctions = &wrapped;
	pgraft_standby_install();
	/*
	 * PostgreSQL starts the WAL receiver and the slot sync worker only with these values.  They use others.  But
	 * the slot sync worker connects to this server's own template1.  On a standby, it does not block CREATE DATABASE.
	 */
	SetConfigOption("primary_conninfo", "dbname=template1 application_name=pgraft", PGC_POSTMASTER, PGC_S_OVERRIDE);
	SetConfigOption("primary_slot_name", "pgraft", PGC_POSTMASTER, PGC_S_OVERRIDE);
}

/* Ends the WAL receiver.  The startup process starts another one when it needs WAL. */
void
pgraft_receiver_end(void)
{
	pid_t pid;

	SpinLockAcquire(&WalRcv->mutex);
	pid = WalRcv->pid;
	SpinLockRelease(&WalRcv->mutex);
	if (pid != 0)
		kill(pid, SIGTERM);
	WakeupRecovery();
}

/* Ends a WAL receiver that is connected to the primary of an earlier epoch. */
void
pgraft_receiver_end_old(int64 promised)
{
	if (PGRAFT_READ(pgraft_failover()->receiver_epoch) < promised)
		pgraft_receiver_end();
	else
	{
		/* The WAL receiver can be waiting for its next attempt to connect. */
		WAKE_RECEIVER();
		WakeupRecovery();
	}
}

/* Whether the primary has sent a message within SILENT_NS. */
bool
pgraft_receiver_hears(void)
{
	int64 heard = PGRAFT_READ(pgraft_failover()->heard_ns);

	return heard != 0 && pgraft_boottime() - heard < SILENT_NS;
}

/*
 * Keeps the connection to the primary alive.  Called by the worker of a standby that
 * follows a primary.  Returns false while nothing is received.
 *
 * Without a wakeup, the WAL receiver reports only if there is new WAL, and the
 * startup process waits for wal_retrieve_retry_interval between two attempts.  A
 * connection that the network has silently cut is ended.
 */
bool
pgraft_receiver_keep_alive(void)
{
	static int64 woken = 0;
	static int64 heard = 0;
	static int64 limit = RECONNECT_NS;
	int64 now = pgraft_boottime();

	if (pgraft_receiver_hears())
	{
		heard = now;
		limit = RECONNECT_NS;
		if (now - woken >= ANSWER_INTERVAL_NS)
		{
			WAKE_RECEIVER();
			woken = now;
		}
		return true;
	}
	WakeupRecovery();
	pgraft_paused_receiver_start();
	/* The time before a connection does not count. */
	if (heard == 0 || pgraft_failover()->receiver_epoch == NOT_CONNECTED)
		heard = now;
	if (now - heard > limit)
	{
		pgraft_receiver_end();
		heard = now;
		limit = Min(2 * limit, RECONNECT_NS_MAX);
	}
	return false;
}
