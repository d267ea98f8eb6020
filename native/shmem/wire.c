/*
 * wire.c
 *	  Binary format of requests to the engine and of its responses.
 *
 * A request is built in a StringInfo in the caller's memory context.  A
 * response has been copied from shared memory, so it cannot change while it is
 * read.  Every read is checked against the end of the response, because a
 * different version of the engine may have written it.
 *
 * Threads: a session's only thread.  Locks: none.
 */
#include "prelude.h"

#include "libpq/pqformat.h"

#include "shmem/text.h"
#include "shmem/wire.h"

/* Status byte of a response. */
#define RESPONSE_OK	   0
#define RESPONSE_ERROR 1

/* ---------- requests ---------- */

/* Starts a request in a new buffer in the current memory context. */
void
pgraft_wire_begin(StringInfo request, PgraftOp op)
{
	initStringInfo(request);
	pq_sendbyte(request, PGRAFT_WIRE_VERSION);
	pq_sendbyte(request, (uint8) op);
}

void
pgraft_wire_put_bytes(StringInfo request, PgraftBytes bytes)
{
	Assert(bytes.len == 0 || (bytes.len > 0 && bytes.data != NULL));
	pq_sendint32(request, (uint32) bytes.len);
	appendBinaryStringInfo(request, bytes.data, bytes.len);
}

/* Adds the body of a put, which is the same inside a transaction. */
void
pgraft_wire_put_put(StringInfo request, PgraftBytes key, PgraftBytes value, int64 lease)
{
	pgraft_wire_put_bytes(request, key);
	pgraft_wire_put_bytes(request, value);
	pq_sendint64(request, (uint64) lease);
	pq_sendbyte(request, 0); /* flags */
}

void
pgraft_wire_put_range(StringInfo request, PgraftBytes key, PgraftBytes range_end, int64 limit, int64 revision,
					  uint8 flags)
{
	pgraft_wire_put_bytes(request, key);
	pgraft_wire_put_bytes(request, range_end);
	pq_sendint64(request, (uint64) limit);
	pq_sendint64(request, (uint64) revision);
	pq_sendbyte(request, flags);
}

void
pgraft_wire_put_delete(StringInfo request, PgraftBytes key, PgraftBytes range_end)
{
	pgraft_wire_put_bytes(request, key);
	pgraft_wire_put_bytes(request, range_end);
	pq_sendbyte(request, 0); /* flags */
}

/* A comparison of values uses "value"; all others use "number". */
void
pgraft_wire_put_compare(StringInfo request, PgraftCompareTarget target, PgraftCompareOp op, PgraftBytes key,
						int64 number, PgraftBytes value)
{
	pq_sendbyte(request, (uint8) target);
	pq_sendbyte(request, (uint8) op);
	pgraft_wire_put_bytes(request, key);
	pgraft_wire_put_bytes(request, PGRAFT_NO_BYTES);
	if (target == PGRAFT_TARGET_VALUE)
		pgraft_wire_put_bytes(request, value);
	else
		pq_sendint64(request, (uint64) number);
}

/* Wraps a request in an AUTHORIZED request. */
void
pgraft_wire_authorize(StringInfo authorized, StringInfo request, int64 grants_version)
{
	pgraft_wire_begin(authorized, PGRAFT_OP_AUTHORIZED);
	pq_sendint64(authorized, (uint64) grants_version);
	appendBinaryStringInfo(authorized, request->data, request->len);
}

/* Returns the operation of a request, also of one inside an AUTHORIZED request. */
PgraftOp
pgraft_wire_op(const char *request, int len)
{
	unsigned char op = request[1];

	if (op == PGRAFT_OP_AUTHORIZED && len > PGRAFT_AUTHORIZED_HEADER_SIZE + 1)
		op = request[PGRAFT_AUTHORIZED_HEADER_SIZE + 1];
	return (PgraftOp) op;
}

/* Returns the name of an operation in messages and in pgraft_get_queue_status(). */
const char *
pgraft_op_name(int op)
{
#define PGRAFT_OP_NAME(name, text, code) \
	case PGRAFT_OP_##name: \
		return text;
	switch ((PgraftOp) op)
	{
		PGRAFT_OPS(PGRAFT_OP_NAME)
	}
#undef PGRAFT_OP_NAME
	return "unknown";
}

/*
 * Returns what to do when the outcome of a request is unknown: where the user sees its
 * effect, or that the call can be repeated.
 */
const char *
pgraft_outcome_hint(PgraftOp op)
{
	switch (op)
	{
		case PGRAFT_OP_PUT:
		case PGRAFT_OP_DELETE:
		case PGRAFT_OP_TXN:
			return "Read the key before you repeat the request.";
		case PGRAFT_OP_RESET:
			return "Look which keys exist. A second request also deletes keys that were written since the first one.";
		case PGRAFT_OP_LEASE_GRANT:
		case PGRAFT_OP_LEASE_REVOKE:
			return "SELECT * FROM pgraft.leases shows the leases. A lease that is not renewed expires.";
		case PGRAFT_OP_KEY_GRANT:
		case PGRAFT_OP_KEY_REVOKE:
		case PGRAFT_OP_KEY_ENFORCE:
			return "Run the same call again; this is safe. SELECT * FROM pgraft.kv_grants shows the grants.";
		case PGRAFT_OP_LOG_APPEND:
			return "SELECT * FROM pgraft_log_list() shows whether the entry is in the log.";
		case PGRAFT_OP_CONFIG_CHANGE:
			return "Run the same call again; this is safe. SELECT * FROM pgraft.config_history shows the changes.";
		case PGRAFT_OP_FAILOVER_ORDER:
			return "SELECT pgraft_primary() shows which server is the primary, and pgraft.failover_status what the "
				   "servers do.";
		case PGRAFT_OP_ADD_NODE:
		case PGRAFT_OP_ADD_LEARNER:
		case PGRAFT_OP_REMOVE_NODE:
		case PGRAFT_OP_REPLACE_NODE:
			return "Run the same call again; this is safe. SELECT * FROM pgraft_get_nodes() shows the current members.";
		case PGRAFT_OP_TRANSFER:
			return "SELECT pgraft_get_leader() shows which node is the leader.";
		case PGRAFT_OP_INIT:
		case PGRAFT_OP_RESTORE:
			return "SELECT * FROM pgraft_node_status() shows whether this node is a member of a cluster.";
		case PGRAFT_OP_BACKUP:
			return "If the file exists, it is complete.";
		default:
			return "Run the same call again; this is safe.";
	}
}

/* ---------- responses ---------- */

PGRAFT_NORETURN static void
malformed(void)
{
	ereport(ERROR, (errcode(ERRCODE_PROTOCOL_VIOLATION), errmsg("invalid response from pgraft engine"),
					errhint("The library and the jar of pgraft may have different versions. Reinstall pgraft and "
							"restart the server.")));
}

static const unsigned char *
take(PgraftResponse *response, int len)
{
	const unsigned char *here;

	if (len < 0 || len > response->len - response->pos)
		malformed();
	here = (const unsigned char *) response->data + response->pos;
	response->pos += len;
	return here;
}

uint8
pgraft_wire_get_u8(PgraftResponse *response)
{
	return take(response, 1)[0];
}

uint16
pgraft_wire_get_u16(PgraftResponse *response)
{
	uint16 value;

	memcpy(&value, take(response, sizeof(value)), sizeof(value));
	return pg_ntoh16(value);
}

int32
pgraft_wire_get_i32(PgraftResponse *response)
{
	uint32 value;

	memcpy(&value, take(response, sizeof(value)), sizeof(value));
	return (int32) pg_ntoh32(value);
}

int64
pgraft_wire_get_i64(PgraftResponse *response)
{
	uint64 value;

	memcpy(&value, take(response, sizeof(value)), sizeof(value));
	return (int64) pg_ntoh64(value);
}

PgraftBytes
pgraft_wire_get_bytes(PgraftResponse *response)
{
	PgraftBytes bytes;

	bytes.len = pgraft_wire_get_i32(response);
	bytes.data = (const char *) take(response, bytes.len);
	return bytes;
}

/* Returns text for messages and status; see pgraft_lossy_text(). */
char *
pgraft_wire_get_text(PgraftResponse *response)
{
	PgraftBytes text = pgraft_wire_get_bytes(response);

	return pgraft_lossy_text(text.data, text.len);
}

void
pgraft_wire_get_entry(PgraftResponse *response, PgraftWireEntry *entry)
{
	entry->key = pgraft_wire_get_bytes(response);
	entry->value = pgraft_wire_get_bytes(response);
	entry->create_revision = pgraft_wire_get_i64(response);
	entry->mod_revision = pgraft_wire_get_i64(response);
	entry->version = pgraft_wire_get_i64(response);
	entry->lease = pgraft_wire_get_i64(response);
}

/* Checks that the response has been read completely. */
void
pgraft_wire_close(PgraftResponse *response)
{
	if (response->pos != response->len)
		malformed();
}

static int
message_sqlstate(const unsigned char *state)
{
	for (int i = 0; i < 5; i++)
	{
		if (!(state[i] >= '0' && state[i] <= '9') && !(state[i] >= 'A' && state[i] <= 'Z'))
			return ERRCODE_INTERNAL_ERROR;
	}
	/* Class 00 means success, which an error must not report. */
	if (state[0] == '0' && state[1] == '0')
		return ERRCODE_INTERNAL_ERROR;
	return MAKE_SQLSTATE(state[0], state[1], state[2], state[3], state[4]);
}

/* Whether a response is an error.  A response that is too short is one. */
bool
pgraft_wire_is_error(const char *data, int len)
{
	return len < 2 || data[0] != PGRAFT_WIRE_VERSION || data[1] != RESPONSE_OK;
}

/* Whether a response is an error with this SQLSTATE. */
bool
pgraft_wire_failed(const PgraftResponse *response, int sqlstate)
{
	return response->len >= 7 && response->data[0] == PGRAFT_WIRE_VERSION && response->data[1] == RESPONSE_ERROR &&
		   message_sqlstate((const unsigned char *) response->data + 2) == sqlstate;
}

/* Reads the header of a response and raises the error that it contains, if any. */
void
pgraft_wire_open(PgraftResponse *response)
{
	int sqlstate;
	char *message;
	char *detail;
	const char *hint;
	uint8 status;

	response->pos = 0;
	if (pgraft_wire_get_u8(response) != PGRAFT_WIRE_VERSION)
		malformed();
	status = pgraft_wire_get_u8(response);
	if (status == RESPONSE_OK)
		return;
	if (status != RESPONSE_ERROR)
		malformed();

	sqlstate = message_sqlstate(take(response, 5));
	message = pgraft_wire_get_text(response);
	detail = pgraft_wire_get_text(response);
	hint = pgraft_wire_get_text(response);
	pgraft_wire_close(response);
	/* The engine knows why the outcome is unknown, but not always which function was called. */
	if (sqlstate == PGRAFT_ERRCODE_UNKNOWN && hint[0] == '\0')
		hint = pgraft_outcome_hint(response->op);
	ereport(ERROR,
			(errcode(sqlstate), errmsg_internal("%s", message),
			 detail[0] != '\0' ? errdetail_internal("%s", detail) : 0, hint[0] != '\0' ? errhint("%s", hint) : 0));
}
