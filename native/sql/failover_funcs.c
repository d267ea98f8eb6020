/*
 * failover_funcs.c
 *	  SQL functions that show and change which server is the primary.
 *
 * The leader answers all requests.  Orders are recorded in the replicated state, and
 * the servers carry them out afterwards.  If no leader answers, pgraft_failover_status()
 * shows what this server knows, and what is missing.
 */
#include "prelude.h"

#include <sys/statvfs.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "funcapi.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/pg_lsn.h"

#include "failover/commit.h"
#include "failover/database.h"
#include "failover/fence.h"
#include "failover/slots.h"
#include "guc.h"
#include "shmem/request.h"
#include "shmem/status.h"
#include "shmem/text.h"
#include "sql/failover_funcs.h"
#include "sql/rows.h"

PG_FUNCTION_INFO_V1(pgraft_switchover);
PG_FUNCTION_INFO_V1(pgraft_failover_to);
PG_FUNCTION_INFO_V1(pgraft_failover_pause);
PG_FUNCTION_INFO_V1(pgraft_failover_resume);
PG_FUNCTION_INFO_V1(pgraft_failover_disable);
PG_FUNCTION_INFO_V1(pgraft_reinit);
PG_FUNCTION_INFO_V1(pgraft_primary);
PG_FUNCTION_INFO_V1(pgraft_failover_status);
PG_FUNCTION_INFO_V1(pgraft_failover_history);
PG_FUNCTION_INFO_V1(pgraft_check_replication);
PG_FUNCTION_INFO_V1(pgraft_free_disk_space);
PG_FUNCTION_INFO_V1(pgraft_archiving_failed);

/* ---------- orders ---------- */

/* Returns the name of a server, which must not be empty. */
static PgraftBytes
server_argument(FunctionCallInfo fcinfo, int number, const char *name)
{
	PgraftBytes server = pgraft_value_argument(fcinfo, number, PGRAFT_TEXT, name);

	if (server.len == 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("%s must not be empty", name),
						errhint("The view pgraft.failover_status shows the names of the servers.")));
	return server;
}

/*
 * Returns when the order is recorded.  Sets "server" to the name of the server
 * concerned, and returns whether something was changed.
 */
static bool
order(const char *function, PgraftFailoverOrder kind, PgraftBytes target, bool accept_loss, text **server)
{
	StringInfoData request;
	PgraftResponse response;
	char *name;
	bool changed;

	pgraft_prevent_write(function);
	pgraft_wire_begin(&request, PGRAFT_OP_FAILOVER_ORDER);
	appendStringInfoChar(&request, (char) kind);
	pgraft_wire_put_bytes(&request, target);
	pgraft_wire_put_bool(&request, accept_loss);
	response = pgraft_call(&request, PGRAFT_CALL_WRITE);
	changed = pgraft_wire_get_u8(&response) != 0;
	name = pgraft_wire_get_text(&response);
	pgraft_wire_close(&response);
	if (server != NULL)
		*server = cstring_to_text(name);
	return changed;
}

Datum
pgraft_switchover(PG_FUNCTION_ARGS)
{
	PgraftBytes target = PGRAFT_NO_BYTES;
	text *successor;

	if (!PG_ARGISNULL(0))
		target = server_argument(fcinfo, 0, "target");
	pgraft_commit_await_result();
	(void) order("pgraft_switchover()", PGRAFT_ORDER_SWITCHOVER, target, false, &successor);
	PG_RETURN_TEXT_P(successor);
}

/* pgraft_failover() in SQL. */
Datum
pgraft_failover_to(PG_FUNCTION_ARGS)
{
	PgraftBytes target = server_argument(fcinfo, 0, "target");
	text *successor;

	pgraft_not_null(fcinfo, 1, "accept_data_loss");
	(void) order("pgraft_failover()", PGRAFT_ORDER_FAILOVER, target, PG_GETARG_BOOL(1), &successor);
	PG_RETURN_TEXT_P(successor);
}

Datum
pgraft_failover_pause(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(order("pgraft_failover_pause()", PGRAFT_ORDER_PAUSE, PGRAFT_NO_BYTES, false, NULL));
}

Datum
pgraft_failover_resume(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(order("pgraft_failover_resume()", PGRAFT_ORDER_RESUME, PGRAFT_NO_BYTES, false, NULL));
}

Datum
pgraft_failover_disable(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(order("pgraft_failover_disable()", PGRAFT_ORDER_DISABLE, PGRAFT_NO_BYTES, false, NULL));
}

Datum
pgraft_reinit(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(order("pgraft_reinit()", PGRAFT_ORDER_COPY, server_argument(fcinfo, 0, "node"), false, NULL));
}

/* ---------- status ---------- */

/* Role of a server, in the order of org.pgraft.failover.status.ServerStatus.Role. */
typedef enum Role
{
	ROLE_UNKNOWN = 0,
	ROLE_PRIMARY = 1,
	ROLE_STANDBY = 2,
	ROLE_WITNESS = 3
} Role;

static const char *const role_names[] = {"", "primary", "standby", "witness"};

typedef struct Server
{
	int32 node_id;
	char *name;
	char *address; /* host:port, empty if unknown */
	Role role;
	const char *state;	/* one word, empty if unknown */
	const char *detail; /* the explanation, empty if nothing */
	const char *hint;	/* what an operator can do, empty if nothing */
	int64 since_ms;		/* -1: unknown */
	int64 timeline;		/* 0: unknown */
	int64 wal_end;
	int64 lag;		   /* -1: unknown */
	uint8 synchronous; /* 2: null */
	int32 priority;	   /* -1: unknown */
} Server;

/* Asks the leader.  Returns a list of Server. */
static List *
read_servers(int flags)
{
	StringInfoData request;
	PgraftResponse response;
	List *servers = NIL;

	pgraft_wire_begin(&request, PGRAFT_OP_FAILOVER_STATUS);
	response = pgraft_call(&request, PGRAFT_CALL_LARGE | flags);
	for (int left = pgraft_wire_get_u16(&response); left > 0; left--)
	{
		Server *server = palloc(sizeof(Server));
		uint8 role;

		server->node_id = pgraft_wire_get_i32(&response);
		server->name = pgraft_wire_get_text(&response);
		server->address = pgraft_wire_get_text(&response);
		/* The leader can have a later version. */
		role = pgraft_wire_get_u8(&response);
		server->role = role < lengthof(role_names) ? (Role) role : ROLE_UNKNOWN;
		server->state = pgraft_wire_get_text(&response);
		server->detail = pgraft_wire_get_text(&response);
		server->hint = pgraft_wire_get_text(&response);
		server->since_ms = pgraft_wire_get_i64(&response);
		server->timeline = pgraft_wire_get_i64(&response);
		server->wal_end = pgraft_wire_get_i64(&response);
		server->lag = pgraft_wire_get_i64(&response);
		server->synchronous = pgraft_wire_get_u8(&response);
		server->priority = pgraft_wire_get_i32(&response);
		servers = lappend(servers, server);
	}
	pgraft_wire_close(&response);
	return servers;
}

static Server *
unknown_server(int32 node_id, const char *name)
{
	Server *server = palloc0(sizeof(Server));

	server->node_id = node_id;
	server->name = name[0] != '\0' ? pstrdup(name) : psprintf("%d", node_id);
	server->state = server->detail = server->hint = "";
	server->since_ms = server->lag = server->priority = -1;
	server->synchronous = 2;
	return server;
}

/* Adds what this server does.  A primary without a lease does not know whether it still is the primary. */
static void
describe_own(Server *server, const char *detail, const char *hint)
{
	TimeLineID timeline;

	server->state = PGRAFT_STATE_WAITING;
	server->detail = detail;
	server->hint = hint;
	if (pgraft_witness)
	{
		server->role = ROLE_WITNESS;
		return;
	}
	if (RecoveryInProgress())
	{
		server->role = ROLE_STANDBY;
		server->wal_end = (int64) GetXLogReplayRecPtr(&timeline);
	}
	else
	{
		server->role = pgraft_fence_is_open() ? ROLE_PRIMARY : ROLE_UNKNOWN;
		server->wal_end = (int64) GetXLogInsertRecPtr();
		timeline = GetWALInsertionTimeLine();
	}
	server->timeline = timeline;
}

char *
pgraft_own_name(void)
{
	const char *name = GetConfigOption("pgraft.name", false, false);

	return name[0] != '\0' ? pstrdup(name) : psprintf("%d", (int) pgraft_status()->node_id);
}

/*
 * Returns a list of Server without the leader.  A member that waits for a majority
 * after its start does not know the others.
 */
static List *
known_servers(const char *detail, const char *hint)
{
	PgraftStatusCopy status;
	Server *own = NULL;
	List *servers = NIL;

	(void) pgraft_status_read(&status);
	for (int i = 0; i < status.nmembers; i++)
	{
		const PgraftMember *member = &status.members[i];
		Server *server = unknown_server(member->node_id, pgraft_lossy_text(member->name, sizeof(member->name)));

		if (member->node_id == status.page.node_id)
			own = server;
		servers = lappend(servers, server);
	}
	if (own == NULL)
	{
		own = unknown_server((int32) status.page.node_id, GetConfigOption("pgraft.name", false, false));
		servers = lappend(servers, own);
	}
	describe_own(own, detail, hint);
	return servers;
}

/* Turns the detail of an error, which is a sentence, into the detail of a state. */
static char *
clause_of_error(const ErrorData *error)
{
	char *clause = pstrdup(error->detail != NULL ? error->detail : error->message);
	size_t length = strlen(clause);

	clause[0] = pg_tolower((unsigned char) clause[0]);
	if (length > 0 && clause[length - 1] == '.')
		clause[length - 1] = '\0';
	return clause;
}

Datum
pgraft_primary(PG_FUNCTION_ARGS)
{
	ListCell *cell;

	foreach(cell, read_servers(0))
	{
		Server *server = lfirst(cell);

		if (server->role == ROLE_PRIMARY)
			PG_RETURN_TEXT_P(cstring_to_text(server->name));
	}
	PG_RETURN_NULL();
}

Datum
pgraft_failover_status(PG_FUNCTION_ARGS)
{
	MemoryContext context = CurrentMemoryContext;
	List *volatile servers = NIL;
	PgraftRow row = {.columns = 0};
	ListCell *cell;

	InitMaterializedSRF(fcinfo, 0);
	PG_TRY();
	{
		servers = read_servers(PGRAFT_CALL_BRIEF);
	}
	PG_CATCH();
	{
		ErrorData *error;

		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		if (!pgraft_failover_enabled || error->sqlerrcode != PGRAFT_ERRCODE_NOT_ACCEPTED)
			PG_RE_THROW();
		FlushErrorState();
		servers = known_servers(clause_of_error(error), error->hint != NULL ? error->hint : "");
	}
	PG_END_TRY();
	foreach(cell, servers)
	{
		Server *server = lfirst(cell);

		pgraft_row_add_text(&row, server->name, true);
		pgraft_row_add_text(&row, role_names[server->role], server->role != ROLE_UNKNOWN);
		pgraft_row_add_text(&row, server->state, server->state[0] != '\0');
		pgraft_row_add_time(&row, server->since_ms, server->since_ms >= 0);
		pgraft_row_add_bigint(&row, server->timeline, server->timeline > 0);
		pgraft_row_add(&row, LSNGetDatum((XLogRecPtr) server->wal_end), server->timeline > 0);
		pgraft_row_add_bigint(&row, server->lag, true);
		pgraft_row_add(&row, BoolGetDatum(server->synchronous == 1), server->synchronous <= 1);
		pgraft_row_add_int(&row, server->priority, server->priority >= 0);
		pgraft_row_add_text(&row, server->detail, server->detail[0] != '\0');
		pgraft_row_add_text(&row, server->hint, server->hint[0] != '\0');
		pgraft_row_emit(fcinfo, &row);
	}
	return (Datum) 0;
}

Datum
pgraft_failover_history(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	PgraftResponse response;
	PgraftRow row = {.columns = 0};

	InitMaterializedSRF(fcinfo, 0);
	pgraft_wire_begin(&request, PGRAFT_OP_FAILOVER_HISTORY);
	response = pgraft_call(&request, PGRAFT_CALL_LARGE);
	for (int left = pgraft_wire_get_u16(&response); left > 0; left--)
	{
		int64 epoch = pgraft_wire_get_i64(&response);
		int64 time_ms = pgraft_wire_get_i64(&response);
		char *old_primary = pgraft_wire_get_text(&response);
		char *new_primary = pgraft_wire_get_text(&response);
		char *reason = pgraft_wire_get_text(&response);
		XLogRecPtr fork = (XLogRecPtr) pgraft_wire_get_i64(&response);
		int64 outage_ms = pgraft_wire_get_i64(&response);
		int64 lost_commits = pgraft_wire_get_i64(&response);

		pgraft_row_add_bigint(&row, epoch, true);
		pgraft_row_add_time(&row, time_ms, true);
		pgraft_row_add_text(&row, old_primary, old_primary[0] != '\0');
		pgraft_row_add_text(&row, new_primary, true);
		pgraft_row_add_text(&row, reason, true);
		/* The timeline has the number of the epoch. */
		pgraft_row_add_bigint(&row, epoch, true);
		pgraft_row_add(&row, LSNGetDatum(fork), true);
		pgraft_row_add(&row, Float8GetDatum((double) outage_ms / 1000), outage_ms >= 0);
		pgraft_row_add_bigint(&row, lost_commits, true);
		pgraft_row_emit(fcinfo, &row);
	}
	pgraft_wire_close(&response);
	return (Datum) 0;
}

Datum
pgraft_archiving_failed(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(pgraft_failover_enabled && pgraft_failover()->archiving_failed != 0);
}

/* ---------- what a new copy of the primary needs ---------- */

Datum
pgraft_free_disk_space(PG_FUNCTION_ARGS)
{
	struct statvfs space;

	if (statvfs(DataDir, &space) != 0)
		ereport(ERROR, (errcode_for_file_access(),
						errmsg("could not read the free disk space of directory \"%s\": %m", DataDir)));
	PG_RETURN_INT64((int64) space.f_bavail * (int64) space.f_frsize);
}

/* Connects to a server as standbys do, or as pg_rewind does with "logical".  Returns the error, or NULL. */
static char *
try_connection(const PgraftOtherServer *server, bool logical)
{
	char *error = NULL;
	WalReceiverConn *connection = pgraft_other_server_connect(server, logical, &error);

	if (connection == NULL)
		return error;
	walrcv_disconnect(connection);
	return NULL;
}

/* Returns the connection string for a member.  An IPv6 address is in brackets. */
static char *
connection_string(const char *address)
{
	char *host = pstrdup(address);
	char *port = strrchr(host, ':');
	char *database = pgraft_database_parameter();

	if (port == NULL)
		elog(ERROR, "invalid address: \"%s\"", address);
	*port++ = '\0';
	if (host[0] == '[')
	{
		host++;
		host[strlen(host) - 1] = '\0';
	}
	return psprintf("%s %s host=%s port=%s", database != NULL ? database : "dbname=template1",
					pgraft_replication_options, host, port);
}

List *
pgraft_other_servers(void)
{
	PgraftStatusCopy status;
	List *others = NIL;
	ListCell *cell;

	if (!pgraft_status_read(&status))
		return NIL;
	foreach(cell, read_servers(0))
	{
		Server *server = lfirst(cell);
		PgraftOtherServer *other = palloc(sizeof(PgraftOtherServer));

		if (server->node_id == status.page.node_id || server->role == ROLE_WITNESS)
			continue;
		other->name = server->name;
		other->conninfo = server->address[0] == '\0' ? NULL : connection_string(server->address);
		/* A standby that streams can have another state, for example if its disk is nearly full. */
		other->streams = other->conninfo != NULL && (strcmp(server->state, PGRAFT_STATE_STREAMING) == 0 ||
													 pgraft_slots_is_connected(server->node_id));
		others = lappend(others, other);
	}
	return others;
}

Datum
pgraft_check_replication(PG_FUNCTION_ARGS)
{
	PgraftRow row = {.columns = 0};
	ListCell *cell;

	InitMaterializedSRF(fcinfo, 0);
	pgraft_require_preload();
	if (!pgraft_failover_enabled || pgraft_witness)
		return (Datum) 0;
	foreach(cell, pgraft_other_servers())
	{
		PgraftOtherServer *server = lfirst(cell);
		char *error;

		if (server->conninfo == NULL)
			continue;
		error = try_connection(server, false);
		if (error == NULL)
			error = try_connection(server, true);
		pgraft_row_add_text(&row, server->name, true);
		pgraft_row_add_text(&row, error == NULL ? "" : error, error != NULL);
		pgraft_row_emit(fcinfo, &row);
	}
	return (Datum) 0;
}
