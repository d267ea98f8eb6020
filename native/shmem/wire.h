/*
 * wire.h
 *	  Binary format of requests to the engine and of its responses.
 *
 * org.pgraft.node.protocol is the Java counterpart.  Integers are big-endian; "bytes"
 * is a 32-bit length followed by that many bytes.  Text is in UTF-8.
 */
#ifndef PGRAFT_WIRE_H
#define PGRAFT_WIRE_H

#include "lib/stringinfo.h"

#include "shmem/protocol.h"

/* A response with a read position. */
typedef struct PgraftResponse
{
	const char *data;
	int len;
	int pos;
	PgraftOp op; /* the request, or 0 */
} PgraftResponse;

/* One key of a range result; key and value point into the response. */
typedef struct PgraftWireEntry
{
	PgraftBytes key;
	PgraftBytes value;
	int64 create_revision;
	int64 mod_revision;
	int64 version;
	int64 lease;
} PgraftWireEntry;

extern void pgraft_wire_begin(StringInfo request, PgraftOp op);
extern void pgraft_wire_put_bytes(StringInfo request, PgraftBytes bytes);
extern void pgraft_wire_put_put(StringInfo request, PgraftBytes key, PgraftBytes value, int64 lease);
extern void pgraft_wire_put_range(StringInfo request, PgraftBytes key, PgraftBytes range_end, int64 limit,
								  int64 revision, uint8 flags);
extern void pgraft_wire_put_delete(StringInfo request, PgraftBytes key, PgraftBytes range_end);
extern void pgraft_wire_put_compare(StringInfo request, PgraftCompareTarget target, PgraftCompareOp op, PgraftBytes key,
									int64 number, PgraftBytes value);

extern void pgraft_wire_authorize(StringInfo authorized, StringInfo request, int64 grants_version);
extern PgraftOp pgraft_wire_op(const char *request, int len);

extern const char *pgraft_op_name(int op);
extern const char *pgraft_outcome_hint(PgraftOp op);

extern void pgraft_wire_open(PgraftResponse *response);
extern bool pgraft_wire_is_error(const char *data, int len);
extern bool pgraft_wire_failed(const PgraftResponse *response, int sqlstate);
extern uint8 pgraft_wire_get_u8(PgraftResponse *response);
extern uint16 pgraft_wire_get_u16(PgraftResponse *response);
extern int32 pgraft_wire_get_i32(PgraftResponse *response);
extern int64 pgraft_wire_get_i64(PgraftResponse *response);
extern PgraftBytes pgraft_wire_get_bytes(PgraftResponse *response);
extern char *pgraft_wire_get_text(PgraftResponse *response);
extern void pgraft_wire_get_entry(PgraftResponse *response, PgraftWireEntry *entry);
extern void pgraft_wire_close(PgraftResponse *response);

#endif /* PGRAFT_WIRE_H */
