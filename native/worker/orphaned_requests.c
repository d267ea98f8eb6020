/*
 * orphaned_requests.c
 *	  Requests without a running engine.
 *
 * A new worker finds the requests of the previous worker. Requests that the
 * engine had not read yet fail with "not accepted". Requests that it had read
 * fail with "outcome unknown", because it may have sent them. Slots without a
 * waiting session become free.
 *
 * Threads: the worker's main thread, while no engine runs.  Locks: none; slot
 * states change by compare-and-swap.
 */
#include "prelude.h"

#include "libpq/pqformat.h"

#include "shmem/shared.h"
#include "shmem/wire.h"
#include "worker/orphaned_requests.h"

static bool
move(PgraftSlot *slot, PgraftSlotState from, PgraftSlotState to)
{
	uint64 word = pg_atomic_read_u64(&slot->word);

	return PGRAFT_SLOT_STATE(word) == from &&
		   pg_atomic_compare_exchange_u64(&slot->word, &word, PGRAFT_SLOT_WITH_STATE(word, to));
}

static void
put_text(StringInfo response, const char *text)
{
	PgraftBytes bytes = {text, (int) strlen(text)};

	pgraft_wire_put_bytes(response, bytes);
}

/* Writes an error response to a slot in state TAKEN. */
static void
respond(PgraftSlot *slot, const char *sqlstate, const char *message, const char *detail, const char *hint)
{
	StringInfoData response;

	initStringInfo(&response);
	pq_sendbyte(&response, PGRAFT_WIRE_VERSION);
	pq_sendbyte(&response, 1);
	appendBinaryStringInfo(&response, sqlstate, 5);
	put_text(&response, message);
	put_text(&response, detail);
	put_text(&response, hint);
	if (response.len > PGRAFT_SLOT_DATA_SIZE)
		response.len = 0;
	memcpy(slot->data, response.data, response.len);
	slot->response_len = response.len;
	slot->in_large &= ~PGRAFT_LARGE_RESPONSE;
	pfree(response.data);

	if (!move(slot, PGRAFT_SLOT_TAKEN, PGRAFT_SLOT_DONE))
		(void) move(slot, PGRAFT_SLOT_ABANDONED, PGRAFT_SLOT_FREE);
	pgraft_set_latch_of(slot->procno);
}

static void
reject(PgraftSlot *slot, const char *reason)
{
	(void) move(slot, PGRAFT_SLOT_UNATTENDED, PGRAFT_SLOT_FREE);
	if (move(slot, PGRAFT_SLOT_READY, PGRAFT_SLOT_TAKEN))
		respond(slot, "PGR01", "pgraft request was not accepted", reason, "Retry the request.");
}

/* Fails the requests of the previous worker. */
void
pgraft_requests_fail_orphaned(void)
{
	for (uint32 i = 0; i < pgraft_shared->nslots; i++)
	{
		PgraftSlot *slot = pgraft_slot(i);

		if (PGRAFT_SLOT_STATE(pg_atomic_read_u64(&slot->word)) == PGRAFT_SLOT_TAKEN)
			respond(slot, "08007", "outcome of pgraft request is unknown",
					"The pgraft worker stopped while it processed the request. The request may still take effect on "
					"all members.",
					"");
		else
			reject(slot, "The pgraft worker stopped before it read the request.");
		/* Last, because the session may abandon the slot at any time. */
		(void) move(slot, PGRAFT_SLOT_ABANDONED, PGRAFT_SLOT_FREE);
	}
}

/* Rejects all new requests. */
void
pgraft_requests_reject(const char *reason)
{
	for (uint32 i = 0; i < pgraft_shared->nslots; i++)
		reject(pgraft_slot(i), reason);
}

/* Wakes all waiting sessions, so that they notice the exit of the worker immediately. */
void
pgraft_requests_wake_all(void)
{
	for (uint32 i = 0; i < pgraft_shared->nslots; i++)
	{
		PgraftSlot *slot = pgraft_slot(i);

		if (PGRAFT_SLOT_STATE(pg_atomic_read_u64(&slot->word)) != PGRAFT_SLOT_FREE)
			pgraft_set_latch_of(slot->procno);
	}
}
