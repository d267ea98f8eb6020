/*
 * queue_funcs.c
 *	  pgraft_get_queue_status(): the pending requests of this node's sessions.
 *
 * The function reads request slots of other sessions without locking them.  It copies
 * a slot and uses the copy only if the slot's state word has not changed meanwhile.
 * The content of a request can be read only until the worker takes it, because the
 * response overwrites it.  The opcode stays.
 */
#include "prelude.h"

#include "funcapi.h"
#include "port/pg_bswap.h"

#include "shmem/status.h"
#include "shmem/text.h"
#include "shmem/wire.h"
#include "sql/rows.h"

PG_FUNCTION_INFO_V1(pgraft_get_queue_status);

/* Size of the copied start of a request, which includes a key or an address. */
#define HEAD_BYTES 1024

typedef struct SlotCopy
{
	PgraftSlotState state;
	int32 opcode;
	char head[HEAD_BYTES];
	int head_len; /* 0 if the request cannot be read */
} SlotCopy;

/* Returns false if the slot is free, or changed while it was copied. */
static bool
copy_slot(PgraftSlot *slot, SlotCopy *copy)
{
	uint64 word = pg_atomic_read_u64(&slot->word);

	copy->state = PGRAFT_SLOT_STATE(word);
	copy->head_len = 0;
	if (copy->state != PGRAFT_SLOT_READY && copy->state != PGRAFT_SLOT_TAKEN)
		return false;
	pg_read_barrier();
	copy->opcode = slot->opcode;
	if (copy->state == PGRAFT_SLOT_READY && (slot->in_large & PGRAFT_LARGE_REQUEST) == 0)
	{
		/* Read it only once, because its owner can change it at any time. */
		int32 len = *(volatile int32 *) &slot->request_len;

		copy->head_len = Max(0, Min(len, HEAD_BYTES));
		memcpy(copy->head, slot->data, copy->head_len);
		if (copy->head_len > PGRAFT_AUTHORIZED_HEADER_SIZE && copy->head[1] == PGRAFT_OP_AUTHORIZED)
		{
			copy->head_len -= PGRAFT_AUTHORIZED_HEADER_SIZE;
			memmove(copy->head, copy->head + PGRAFT_AUTHORIZED_HEADER_SIZE, copy->head_len);
		}
	}
	pg_read_barrier();
	return pg_atomic_read_u64(&slot->word) == word;
}

static uint32
head_u32(const SlotCopy *copy, int at)
{
	uint32 value = 0;

	if (at + (int) sizeof(value) <= copy->head_len)
		memcpy(&value, copy->head + at, sizeof(value));
	return pg_ntoh32(value);
}

/* Reads a length and that many bytes.  Returns false if they are not in the copy. */
static bool
head_bytes(const SlotCopy *copy, int at, PgraftBytes *bytes)
{
	uint32 len = head_u32(copy, at);

	if (copy->head_len == 0 || at + 4 > copy->head_len || len > (uint32) (copy->head_len - at - 4))
		return false;
	bytes->data = copy->head + at + 4;
	bytes->len = len;
	return true;
}

/* Adds node_id, address and port, or nulls if the request has none. */
static void
add_node(PgraftRow *row, const SlotCopy *copy)
{
	/* The id follows the version and the opcode, and in REPLACE_NODE the old id. */
	int at = copy->opcode == PGRAFT_OP_REPLACE_NODE ? 6 : 2;
	bool adds = copy->opcode == PGRAFT_OP_ADD_NODE || copy->opcode == PGRAFT_OP_ADD_LEARNER ||
				copy->opcode == PGRAFT_OP_REPLACE_NODE;
	bool has_node = copy->head_len >= at + 4 &&
					(adds || copy->opcode == PGRAFT_OP_REMOVE_NODE || copy->opcode == PGRAFT_OP_TRANSFER);
	PgraftBytes address;
	bool has_address = adds && head_bytes(copy, at + 4, &address);

	pgraft_row_add_int(row, (int32) head_u32(copy, at), has_node);
	if (has_address)
	{
		pgraft_row_add_text(row, pgraft_lossy_text(address.data, address.len), true);
		pgraft_row_add_int(row, (int32) head_u32(copy, at + 8 + address.len), true);
	}
	else
	{
		pgraft_row_add_text(row, NULL, false);
		pgraft_row_add_int(row, 0, false);
	}
}

/* Returns a description such as "put, waiting, key k". */
static char *
describe(const SlotCopy *copy)
{
	const char *state = copy->state == PGRAFT_SLOT_READY ? "waiting" : "in progress";
	PgraftBytes key;

	if ((copy->opcode == PGRAFT_OP_PUT || copy->opcode == PGRAFT_OP_DELETE || copy->opcode == PGRAFT_OP_RANGE) &&
		head_bytes(copy, 2, &key))
		return psprintf("%s, %s, key %s", pgraft_op_name(copy->opcode), state,
						pgraft_is_text(key) ? pgraft_printable(key) : "in binary");
	return psprintf("%s, %s", pgraft_op_name(copy->opcode), state);
}

Datum
pgraft_get_queue_status(PG_FUNCTION_ARGS)
{
	PgraftRow row = {.columns = 0};
	SlotCopy *copy = palloc(sizeof(*copy));

	InitMaterializedSRF(fcinfo, 0);
	pgraft_require_preload();
	for (uint32 number = 0; number < pgraft_shared->nslots; number++)
	{
		if (!copy_slot(pgraft_slot(number), copy))
			continue;
		pgraft_row_add_int(&row, (int32) number, true);
		pgraft_row_add_int(&row, copy->opcode, true);
		add_node(&row, copy);
		pgraft_row_add_text(&row, describe(copy), true);
		pgraft_row_emit(fcinfo, &row);
	}
	return (Datum) 0;
}
