/*
 * cluster_funcs.c
 *	  SQL functions that change the cluster or control this node's engine.
 */
#include "prelude.h"

#include "libpq/pqformat.h"

#include "shmem/request.h"
#include "shmem/text.h"
#include "sql/single_value.h"

PG_FUNCTION_INFO_V1(pgraft_init);
PG_FUNCTION_INFO_V1(pgraft_add_node);
PG_FUNCTION_INFO_V1(pgraft_replace_node);
PG_FUNCTION_INFO_V1(pgraft_remove_node);
PG_FUNCTION_INFO_V1(pgraft_transfer_leadership);
PG_FUNCTION_INFO_V1(pgraft_snapshot);
PG_FUNCTION_INFO_V1(pgraft_test);
PG_FUNCTION_INFO_V1(pgraft_set_debug);

/* Maximum length of a host name, in bytes (RFC 1035). */
#define HOST_MAX 255

static int32
node_argument(FunctionCallInfo fcinfo, int number, const char *name, int32 min)
{
	int32 node;

	pgraft_not_null(fcinfo, number, name);
	node = PG_GETARG_INT32(number);
	if (node < min)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("%s must be at least %d", name, min),
						errhint("pgraft_node_status() shows the id of a node.")));
	return node;
}

Datum
pgraft_init(PG_FUNCTION_ARGS)
{
	StringInfoData request;

	pgraft_prevent_write("pgraft_init()");
	pgraft_wire_begin(&request, PGRAFT_OP_INIT);
	PG_RETURN_BOOL(pgraft_call_bool(&request, PGRAFT_CALL_WRITE));
}

/* Returns a node's address; its port is the next argument. */
static PgraftBytes
address_argument(FunctionCallInfo fcinfo, int number, int32 *port)
{
	PgraftBytes address = pgraft_value_argument(fcinfo, number, PGRAFT_TEXT, "address");

	if (address.len == 0 || address.len > HOST_MAX)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("address must be between 1 and %d bytes long", HOST_MAX),
						errhint("Use the host name or IP address at which the other members reach the node.")));
	pgraft_not_null(fcinfo, number + 1, "port");
	*port = PG_GETARG_INT32(number + 1);
	if (*port < 1 || *port > 65535)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("port must be between 1 and 65535"),
						errhint("Use the node's \"pgraft.port\", not its PostgreSQL port.")));
	return address;
}

Datum
pgraft_add_node(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	int32 node = node_argument(fcinfo, 0, "node_id", 1);
	int32 port;
	PgraftBytes address = address_argument(fcinfo, 1, &port);

	pgraft_prevent_write("pgraft_add_node()");
	pgraft_wire_begin(&request, PGRAFT_OP_ADD_NODE);
	pq_sendint32(&request, (uint32) node);
	pgraft_wire_put_bytes(&request, address);
	pq_sendint32(&request, (uint32) port);
	PG_RETURN_BOOL(pgraft_call_bool(&request, PGRAFT_CALL_WRITE));
}

Datum
pgraft_replace_node(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	int32 old_node = node_argument(fcinfo, 0, "old_id", 1);
	int32 new_node = node_argument(fcinfo, 1, "new_id", 1);
	int32 port;
	PgraftBytes address = address_argument(fcinfo, 2, &port);

	pgraft_prevent_write("pgraft_replace_node()");
	pgraft_wire_begin(&request, PGRAFT_OP_REPLACE_NODE);
	pq_sendint32(&request, (uint32) old_node);
	pq_sendint32(&request, (uint32) new_node);
	pgraft_wire_put_bytes(&request, address);
	pq_sendint32(&request, (uint32) port);
	PG_RETURN_BOOL(pgraft_call_bool(&request, PGRAFT_CALL_WRITE));
}

Datum
pgraft_remove_node(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	int32 node = node_argument(fcinfo, 0, "node_id", 1);

	pgraft_not_null(fcinfo, 1, "force");
	pgraft_prevent_write("pgraft_remove_node()");
	pgraft_wire_begin(&request, PGRAFT_OP_REMOVE_NODE);
	pq_sendint32(&request, (uint32) node);
	pq_sendbyte(&request, PG_GETARG_BOOL(1));
	PG_RETURN_BOOL(pgraft_call_bool(&request, PGRAFT_CALL_WRITE));
}

Datum
pgraft_transfer_leadership(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	int32 node = node_argument(fcinfo, 0, "node_id", 0);

	pgraft_prevent_write("pgraft_transfer_leadership()");
	pgraft_wire_begin(&request, PGRAFT_OP_TRANSFER);
	pq_sendint32(&request, (uint32) node);
	PG_RETURN_BOOL(pgraft_call_bool(&request, PGRAFT_CALL_WRITE));
}

Datum
pgraft_snapshot(PG_FUNCTION_ARGS)
{
	StringInfoData request;

	pgraft_wire_begin(&request, PGRAFT_OP_SNAPSHOT);
	PG_RETURN_INT64(pgraft_call_int64(&request, 0));
}

/* Reports each line of the result as a message: NOTICE, or WARNING if a check failed. */
Datum
pgraft_test(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	PgraftResponse response;
	bool passed;
	char *lines;
	char *line;

	pgraft_wire_begin(&request, PGRAFT_OP_TEST);
	response = pgraft_call(&request, PGRAFT_CALL_LARGE);
	passed = pgraft_wire_get_u8(&response) != 0;
	lines = pgraft_wire_get_text(&response);
	pgraft_wire_close(&response);
	for (line = strtok(lines, "\n"); line != NULL; line = strtok(NULL, "\n"))
		ereport(passed ? NOTICE : WARNING, (errmsg_internal("%s", line)));
	PG_RETURN_BOOL(passed);
}

Datum
pgraft_set_debug(PG_FUNCTION_ARGS)
{
	StringInfoData request;

	pgraft_not_null(fcinfo, 0, "enabled");
	pgraft_wire_begin(&request, PGRAFT_OP_SET_DEBUG);
	pgraft_wire_put_bool(&request, PG_GETARG_BOOL(0));
	PG_RETURN_BOOL(pgraft_call_bool(&request, 0));
}
