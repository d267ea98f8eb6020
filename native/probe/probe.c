/*
 * probe.c
 *	  Proves that clients can use this server.
 *
 * A process can be stopped, and a disk can hang, while the rest of the server works.
 * The engine would then renew the primary lease for ever.  So this background worker
 * takes the steps of a client from time to time: it connects to the postmaster, which
 * starts a process that answers, writes to the server log, reads from the disk, needs
 * free space there, and flushes WAL.  The engine sees how long a step takes
 * (ClientProbe.java).
 *
 * No step depends on what users and other servers do.  The answer precedes the
 * authentication and the limits for connections.  There is no transaction, so it waits
 * for no lock of a session and for no standby, and an idle server writes no WAL.
 *
 * On a busy server, this process competes with the sessions, and can wait for a long time.
 * So a step also makes progress when another process does the same: a login, a write to the
 * log, or a flush of the WAL.  A server is unusable only if no process makes progress.
 *
 * A step that fails is repeated.  The process needs no database.  It also runs on
 * standbys, so that a server that does not work is not preferred in an election.
 *
 * Threads: a single one.  The hooks run in all processes, and pgraft_probe_see_wal() on the
 * worker's main thread.  Locks: those of each commit.
 */
#include "prelude.h"

#include <fcntl.h>
#include <netdb.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/un.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "libpq/auth.h"
#include "libpq/pqcomm.h"
#include "port/pg_bswap.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "postmaster/postmaster.h"
#include "utils/memutils.h"
#include "utils/varlena.h"

#include "failover/restart/quick_shutdown.h"
#include "shmem/shared.h"
#include "probe/log_progress.h"
#include "probe/probe.h"
#include "failover/background/signals.h"

/* The engine knows this interval. */
#define INTERVAL_MS		2000
#define RETRY_MS		100
#define RESTART_SECONDS 1

/* Direct reads need aligned memory. */
#define BLOCK_SIZE 4096

/*
 * With less free space, no session can add data.  A standby needs more, because it would
 * soon be as full as the primary that it replaces.
 */
#define PRIMARY_SPACE (8 * BLCKSZ)
#define STANDBY_SPACE (16 * 1024 * 1024)

static emit_log_hook_type previous_log_hook = NULL;
static ClientAuthentication_hook_type previous_client_authentication = NULL;

/* ---------- progress ---------- */

static int64
last_progress(void)
{
	return PGRAFT_READ(pgraft_failover()->probed_ns);
}

static bool
is_at(PgraftProbeStep step)
{
	return PGRAFT_READ(pgraft_failover()->probe_step) == step;
}

/* The engine ignores the probe until all steps have succeeded once. */
static void
note_progress(void)
{
	if (last_progress() != 0)
		*(volatile int64 *) &pgraft_failover()->probed_ns = pgraft_boottime();
}

/* The postmaster has started a process for a client. */
static void
see_login(Port *port, int status)
{
	if (is_at(PGRAFT_PROBE_CONNECT))
		note_progress();
	if (previous_client_authentication)
		previous_client_authentication(port, status);
}

static bool
is_wal_on_data_disk(void)
{
	struct stat data;
	struct stat wal;

	return stat(".", &data) == 0 && stat(XLOGDIR, &wal) == 0 && data.st_dev == wal.st_dev;
}

/* Called in each round of the worker.  While WAL is flushed, its disk does not hang. */
void
pgraft_probe_see_wal(void)
{
	static XLogRecPtr last = InvalidXLogRecPtr;
	XLogRecPtr flushed = RecoveryInProgress() ? last : GetFlushRecPtr(NULL);

	Assert(flushed >= last);
	if (flushed != last && (is_at(PGRAFT_PROBE_WRITE) || (is_at(PGRAFT_PROBE_READ) && is_wal_on_data_disk())))
		note_progress();
	last = flushed;
}

/* ---------- waiting ---------- */

/* Waits until a socket is ready, or for some time. */
static void
wait_for(int events, pgsocket socket, long timeout_ms)
{
	(void) WaitLatchOrSocket(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH | events, socket, timeout_ms,
							 PG_WAIT_EXTENSION);
	ResetLatch(MyLatch);
	if (ShutdownRequestPending)
	{
		pgraft_quick_shutdown();
		proc_exit(1);
	}
}

static void
pause_ms(long ms)
{
	wait_for(0, PGINVALID_SOCKET, ms);
}

static bool
is_temporary(int error)
{
	return error == EINTR || error == EAGAIN;
}

/* ---------- connection ---------- */

typedef struct Address
{
	struct sockaddr_storage name;
	socklen_t length; /* 0: none */
} Address;

/* The first Unix socket and the first address in listen_addresses, as pg_ctl uses them. */
static Address unix_socket;
static Address tcp_port;

static void
find_unix_socket(void)
{
	struct sockaddr_un *name = (struct sockaddr_un *) &unix_socket.name;
	List *directories;

	if (!SplitDirectoriesString(pstrdup(Unix_socket_directories), ',', &directories) || directories == NIL)
		return;
	name->sun_family = AF_UNIX;
	UNIXSOCK_PATH(name->sun_path, PostPortNumber, (char *) linitial(directories));
	unix_socket.length = sizeof(*name);
}

/* Resolves a host name only once, because name servers can fail. */
static void
find_tcp_port(void)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *found;
	List *hosts;
	char *host;
	char port[8];

	if (!SplitGUCList(pstrdup(ListenAddresses), ',', &hosts) || hosts == NIL)
		return;
	host = linitial(hosts);
	snprintf(port, sizeof(port), "%d", PostPortNumber);
	/* Without a host, this is the loopback interface.  Linux also uses it for 0.0.0.0. */
	if (strcmp(host, "*") == 0)
		hints.ai_family = AF_INET;
	if (getaddrinfo(strcmp(host, "*") == 0 ? NULL : host, port, &hints, &found) != 0)
		return;
	memcpy(&tcp_port.name, found->ai_addr, found->ai_addrlen);
	tcp_port.length = found->ai_addrlen;
	freeaddrinfo(found);
}

/*
 * Returns PGINVALID_SOCKET if nobody listens, because only a connection without an
 * answer shows that the postmaster hangs.  For example, programs that clean /tmp can
 * remove the Unix socket.
 */
static pgsocket
connect_to(const Address *address)
{
	pgsocket connection = address->length == 0 ?
							  PGINVALID_SOCKET :
							  socket(address->name.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (connection == PGINVALID_SOCKET)
		return PGINVALID_SOCKET;
	while (connect(connection, (const struct sockaddr *) &address->name, address->length) != 0 && errno != EISCONN)
	{
		if (errno == EINPROGRESS || errno == EALREADY)
			wait_for(WL_SOCKET_WRITEABLE, connection, INTERVAL_MS);
		else if (is_temporary(errno))
			pause_ms(RETRY_MS); /* the queue of the postmaster is full */
		else
		{
			close(connection);
			return PGINVALID_SOCKET;
		}
	}
	return connection;
}

/*
 * Whether a new process answers.  The request asks for encryption by GSSAPI.  It needs
 * no authentication, and nothing is logged if the client ends after the answer.
 */
static bool
is_answered(pgsocket connection)
{
	uint32 request[2] = {pg_hton32(sizeof(request)), pg_hton32(NEGOTIATE_GSS_CODE)};
	char answer;
	ssize_t received;

	while (send(connection, request, sizeof(request), MSG_NOSIGNAL) < 0)
	{
		if (!is_temporary(errno))
			return false;
		wait_for(WL_SOCKET_WRITEABLE, connection, INTERVAL_MS);
	}
	while ((received = recv(connection, &answer, 1, 0)) < 0 && is_temporary(errno))
		wait_for(WL_SOCKET_READABLE, connection, INTERVAL_MS);
	/* If the postmaster cannot start a process, it sends an error. */
	return received == 1 && (answer == 'N' || answer == 'G');
}

static bool
can_connect(void)
{
	pgsocket connection = connect_to(&unix_socket);
	bool answered;

	if (connection == PGINVALID_SOCKET)
		connection = connect_to(&tcp_port);
	if (connection == PGINVALID_SOCKET)
		return true;
	answered = is_answered(connection);
	close(connection);
	return answered;
}

/*
 * With log_connections, the log would contain each attempt.  This runs in the process
 * that answers, which is not yet a session.
 */
static void
omit_from_log(ErrorData *message)
{
	struct ucred client;
	socklen_t length = sizeof(client);

	if (message->elevel == LOG && MyProc == NULL && MyProcPort != NULL &&
		getsockopt(MyProcPort->sock, SOL_SOCKET, SO_PEERCRED, &client, &length) == 0 && client.pid != 0 &&
		client.pid == pgraft_failover()->probe_pid)
		message->output_to_server = false;
}

static void
emit_log(ErrorData *message)
{
	if (previous_log_hook)
		previous_log_hook(message);
	omit_from_log(message);
}

/*
 * The process that answers has done nothing that needs a cleanup, nor has another one without
 * a startup packet.  The exit handlers of the libraries would take half of the CPU time of a
 * probe.  PostgreSQL also skips them if such a process times out.
 */
static void
skip_exit_handlers(int status, void *argument)
{
	if (MyProcPort != NULL && MyProcPort->user_name == NULL)
		_exit(status);
}

/* ---------- log and disks ---------- */

/*
 * A process that logs a message waits if the pipe to the logger, or to another program,
 * is full.  This step makes no pauses, in which it could miss the progress of the reader.
 */
static bool
can_log(void)
{
	while (pgraft_log_is_full() && !pgraft_log_await_progress())
		pause_ms(0);
	return true;
}

/*
 * Opens a file for writing, because Linux makes a file system read-only after some errors.
 * Then reads it without the cache of the operating system.  Other errors do not count: some
 * file systems do not support this.
 */
static bool
can_use(const char *path)
{
	static char buffer[2 * BLOCK_SIZE];
	int file = open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
	bool failed;

	if (file < 0)
		return errno != EIO && errno != EROFS;
	failed = read(file, (char *) TYPEALIGN(BLOCK_SIZE, buffer), BLOCK_SIZE) < 0 && errno == EIO;
	close(file);
	return !failed;
}

static bool
can_use_data(void)
{
	return can_use(XLOG_CONTROL_FILE);
}

/* Some file systems do not know their size. */
static bool
has_space(void)
{
	struct statvfs disk;

	return statvfs("base", &disk) != 0 || disk.f_blocks == 0 ||
		   (int64) disk.f_bavail * (int64) disk.f_frsize >= (RecoveryInProgress() ? STANDBY_SPACE : PRIMARY_SPACE);
}

/* ---------- WAL ---------- */

/* Waits until everything that was written so far is on disk, as a commit does. */
static bool
can_write(void)
{
	TimeLineID timeline;
	XLogRecPtr end;
	XLogSegNo segment;
	char path[MAXPGPATH];

	if (RecoveryInProgress())
		return true;
	/* An exclusive lock would wait for as long as the snapshots of busy sessions overlap. */
	LWLockAcquire(XidGenLock, LW_SHARED);
	LWLockRelease(XidGenLock);
	LWLockAcquire(ProcArrayLock, LW_SHARED);
	LWLockRelease(ProcArrayLock);
	end = GetXLogInsertRecPtr();
	/* The header of a new page does not exist yet. */
	if (end % XLOG_BLCKSZ <= SizeOfXLogLongPHD)
		end -= end % XLOG_BLCKSZ;
	XLogFlush(end);

	end = GetFlushRecPtr(&timeline);
	XLByteToPrevSeg(end, segment, wal_segment_size);
	XLogFilePath(path, timeline, segment, wal_segment_size);
	return can_use(path);
}

/* ---------- process ---------- */

/* Repeats a step until it succeeds, in this process or in another one. */
static void
take(PgraftProbeStep step, bool (*succeeds)(void))
{
	int64 before = last_progress();

	*(volatile int64 *) &pgraft_failover()->probe_step = step;
	while (!succeeds() && last_progress() == before)
	{
		MemoryContextReset(CurrentMemoryContext);
		pause_ms(RETRY_MS);
	}
	note_progress();
	MemoryContextReset(CurrentMemoryContext);
}

void
pgraft_probe_main(Datum argument)
{
	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	pgraft_signals_prepare(_exit);
	BackgroundWorkerUnblockSignals();
	CurrentMemoryContext = AllocSetContextCreate(TopMemoryContext, "pgraft probe", ALLOCSET_SMALL_SIZES);
	find_unix_socket();
	find_tcp_port();
	pgraft_failover()->probe_pid = MyProcPid;
	for (;;)
	{
		take(PGRAFT_PROBE_CONNECT, can_connect);
		take(PGRAFT_PROBE_LOG, can_log);
		take(PGRAFT_PROBE_READ, can_use_data);
		take(PGRAFT_PROBE_SPACE, has_space);
		take(PGRAFT_PROBE_WRITE, can_write);
		*(volatile int64 *) &pgraft_failover()->probed_ns = pgraft_boottime();
		/* If this process ends, only the postmaster can start another one. */
		*(volatile int64 *) &pgraft_failover()->probe_step = PGRAFT_PROBE_CONNECT;
		pause_ms(INTERVAL_MS);
	}
}

/* Called while the library is preloaded. */
void
pgraft_probe_register(void)
{
	BackgroundWorker worker = {.bgw_name = "pgraft probe",
							   .bgw_type = "pgraft probe",
							   .bgw_flags = BGWORKER_SHMEM_ACCESS,
							   .bgw_start_time = BgWorkerStart_ConsistentState,
							   .bgw_restart_time = RESTART_SECONDS,
							   .bgw_library_name = "pgraft",
							   .bgw_function_name = "pgraft_probe_main"};

	RegisterBackgroundWorker(&worker);
	previous_log_hook = emit_log_hook;
	emit_log_hook = emit_log;
	previous_client_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = see_login;
	(void) on_exit(skip_exit_handlers, NULL);
}
