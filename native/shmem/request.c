/*
 * request.c
 *	  Requests of a session to the engine.
 *
 * A request travels in a slot of shared memory.  One 64-bit word per slot has
 * its state, which says who may change the slot:
 *
 *	  FREE -> CLAIMED -> READY	  session: fills in the request
 *	  READY -> FREE				  session: cancels the request
 *	  READY -> TAKEN -> DONE	  worker: executes the request and responds
 *	  TAKEN -> ABANDONED		  session: no longer waits for the response
 *	  ABANDONED -> FREE			  worker: the request is finished
 *	  DONE -> FREE				  session: has read the response
 *	  CLAIMED -> UNATTENDED		  session: does not want a response
 *	  UNATTENDED -> ABANDONED	  worker: executes the request
 *
 * When a worker starts, it answers the requests of its predecessor: READY with
 * "not accepted", TAKEN with "outcome unknown".  It frees slots that are
 * UNATTENDED or ABANDONED.  A session frees its slot in the error path and in
 * before_shmem_exit.  So a crash on either side never leaks a slot.
 *
 * A request that was not taken has no effect.  If a write was taken but its
 * response does not arrive, its outcome is unknown.  The session then gets an
 * error with SQLSTATE 08007, or a warning with it if the session was canceled
 * or terminated.
 *
 * Threads: a session's only thread; the worker is the other side of a slot.
 * Locks: none.  States change by compare-and-swap, and only the side that owns
 * the current state accesses the contents of the slot.
 */
#include "prelude.h"

#include "guc.h"
#include "shmem/request.h"
#include "shmem/shared.h"
#include "shmem/status.h"

/* Time to wait for a free slot or large buffer. */
#define CLAIM_TIMEOUT_NS (500 * PGRAFT_NS_PER_MS)

/* Time limit of an UNATTENDED request; longer than a change of the leader takes. */
#define UNATTENDED_TIMEOUT_NS (10 * PGRAFT_NS_PER_S)

/* Time to wait for a response after the deadline that the engine got. */
#define GRACE_NS PGRAFT_NS_PER_S

/* Interval of checks whether the worker is still running. */
#define CHECK_WORKER_MS 1000

/* The current request; a session has at most one. */
typedef struct Call
{
	PgraftSlot *slot;  /* NULL: no request */
	uint32 generation; /* generation of the slot when it was claimed */
	int flags;
	PgraftOp op;
	bool warned; /* a warning about the outcome was sent */
} Call;

static Call call;
static bool exit_callback_registered = false;

/* Slot at which the next search for a free one starts. */
static uint32 next_slot = 0;

/* ---------- slots ---------- */

static uint64
slot_word(void)
{
	uint64 word = pg_atomic_read_u64(&call.slot->word);

	/* Read the state before what the worker wrote earlier. */
	pg_read_barrier();
	Assert(PGRAFT_SLOT_GENERATION(word) == call.generation);
	return word;
}

/* Changes the state from "from" to "to".  Returns false if it was not "from". */
static bool
slot_change(PgraftSlotState from, PgraftSlotState to)
{
	uint64 word = slot_word();

	while (PGRAFT_SLOT_STATE(word) == from)
	{
		if (pg_atomic_compare_exchange_u64(&call.slot->word, &word, PGRAFT_SLOT_WITH_STATE(word, to)))
			return true;
	}
	return false;
}

/* Returns the response of a slot in state DONE, which points into shared memory. */
static PgraftResponse
slot_response(void)
{
	PgraftSlot *slot = call.slot;
	PgraftResponse response = {slot->data, slot->response_len, 0, call.op};
	int max_len = PGRAFT_SLOT_DATA_SIZE;

	if (slot->in_large & PGRAFT_LARGE_RESPONSE && slot->large >= 0 && slot->large < (int32) pgraft_shared->nlarge)
	{
		response.data = pgraft_large(slot->large);
		max_len = pgraft_shared->large_size;
	}
	/* An empty response is reported as malformed. */
	if (response.len < 0 || response.len > max_len)
		response.len = 0;
	return response;
}

/* ---------- cancellation ---------- */

/* What is known about a request when its session stops waiting. */
typedef enum Outcome
{
	OUTCOME_NOT_TAKEN, /* it has no effect */
	OUTCOME_UNKNOWN,   /* it may have taken effect, or still may */
	OUTCOME_DONE	   /* the response is in the slot */
} Outcome;

/* Stops waiting.  The slot is no longer ours, except with OUTCOME_DONE. */
static Outcome
cancel_request(void)
{
	Outcome outcome;

	if (slot_change(PGRAFT_SLOT_CLAIMED, PGRAFT_SLOT_FREE) || slot_change(PGRAFT_SLOT_READY, PGRAFT_SLOT_FREE))
		outcome = OUTCOME_NOT_TAKEN;
	else if (slot_change(PGRAFT_SLOT_TAKEN, PGRAFT_SLOT_ABANDONED))
		outcome = OUTCOME_UNKNOWN;
	else
		return OUTCOME_DONE;
	call.slot = NULL;
	return outcome;
}

/* Frees the slot after its response was read. */
static void
release_slot(void)
{
	(void) slot_change(PGRAFT_SLOT_DONE, PGRAFT_SLOT_FREE);
	call.slot = NULL;
}

/* Describes the possible effect of a request that was taken; NULL: it has none. */
static const char *
possible_effect(void)
{
	if ((call.flags & PGRAFT_CALL_WRITE) != 0)
		return "The request may have taken effect on all members, or may still do so.";
	if ((call.flags & PGRAFT_CALL_FILE) != 0)
		return "The file may have been written, or may still be written.";
	return NULL;
}

static void
warn_unknown(const char *detail)
{
	if (possible_effect() == NULL || call.warned)
		return;
	call.warned = true;
	ereport(WARNING,
			(errcode(PGRAFT_ERRCODE_UNKNOWN), errmsg("canceling wait for pgraft request: %s", pgraft_op_name(call.op)),
			 errdetail_internal("%s", detail)));
}

/* The statement or the session ends while it waits for a response. */
static void
abandon_request(void)
{
	const char *detail = NULL;
	PgraftResponse response;

	switch (cancel_request())
	{
		case OUTCOME_NOT_TAKEN:
			break;
		case OUTCOME_UNKNOWN:
			detail = possible_effect();
			break;
		case OUTCOME_DONE:
			response = slot_response();
			if (!pgraft_wire_is_error(response.data, response.len))
				detail = "The request has already been executed.";
			else if (pgraft_wire_failed(&response, PGRAFT_ERRCODE_UNKNOWN))
				detail = possible_effect();
			/* Before the warning, which may raise an error. */
			release_slot();
			break;
	}
	if (detail != NULL)
		warn_unknown(detail);
}

/*
 * before_shmem_exit callback, because a FATAL error does not take the error
 * path.  The client may have disconnected; the warning is then only in the
 * server log.
 */
static void
abandon_at_exit(int code, Datum argument)
{
	if (call.slot != NULL)
		abandon_request();
}

/*
 * Raises an error because there is no response.  Returns if the response has
 * arrived in the meantime.
 */
static void
fail_request(const char *reason, const char *hint)
{
	switch (cancel_request())
	{
		case OUTCOME_NOT_TAKEN:
			ereport(ERROR, (errcode(PGRAFT_ERRCODE_NOT_ACCEPTED),
							errmsg("pgraft request was not accepted: %s", pgraft_op_name(call.op)),
							errdetail_internal("%s", reason), errhint("%s", hint)));
			break;
		case OUTCOME_UNKNOWN:
			if (possible_effect() != NULL)
				ereport(ERROR, (errcode(PGRAFT_ERRCODE_UNKNOWN),
								errmsg("outcome of pgraft request is unknown: %s", pgraft_op_name(call.op)),
								errdetail_internal("%s %s", reason, possible_effect()),
								errhint("%s", pgraft_outcome_hint(call.op))));
			ereport(ERROR, (errcode(PGRAFT_ERRCODE_NOT_ACCEPTED),
							errmsg("no response to pgraft request: %s", pgraft_op_name(call.op)),
							errdetail_internal("%s", reason), errhint("%s", hint)));
			break;
		case OUTCOME_DONE:
			break;
	}
}

/* ---------- claiming a slot ---------- */

/* Waits briefly for another session to free a slot or buffer. */
static void
wait_for_resource(int64 deadline, const char *what, const char *setting)
{
	if (pgraft_boottime() >= deadline)
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_RESOURCES), errmsg("too many concurrent pgraft requests"),
						errdetail("No %s became free in time.", what),
						errhint("Try again later, or increase \"%s\".", setting)));
	pgraft_wait_latch(2);
	CHECK_FOR_INTERRUPTS();
}

/* Claims a free slot.  Returns false if there is none. */
static bool
try_claim_slot(int flags, PgraftOp op)
{
	PgraftStatus *status = pgraft_status();
	uint32 slots = pgraft_shared->nslots;

	for (uint32 i = 0; i < slots; i++)
	{
		uint32 number = (next_slot + i) % slots;
		PgraftSlot *slot = pgraft_slot(number);
		uint64 word = pg_atomic_read_u64(&slot->word);
		uint32 generation = PGRAFT_SLOT_GENERATION(word) + 1;

		if (PGRAFT_SLOT_STATE(word) != PGRAFT_SLOT_FREE)
			continue;
		if (!pg_atomic_compare_exchange_u64(&slot->word, &word,
											PGRAFT_SLOT_WORD(PGRAFT_SLOT_CLAIMED, status->worker_epoch, generation)))
			continue;
		call = (Call) {slot, generation, flags, op, false};
		next_slot = number;
		return true;
	}
	return false;
}

static void
claim_slot(int flags, PgraftOp op)
{
	int64 deadline = pgraft_boottime() + CLAIM_TIMEOUT_NS;

	while (!try_claim_slot(flags, op))
		wait_for_resource(deadline, "request slot", "pgraft.max_requests");
}

/* Assigns a large buffer to the slot. */
static void
claim_large(void)
{
	int64 deadline = pgraft_boottime() + CLAIM_TIMEOUT_NS;

	for (;;)
	{
		for (int i = 0; i < (int) pgraft_shared->nlarge; i++)
		{
			if (pgraft_large_claim(i, call.slot))
			{
				call.slot->large = i;
				return;
			}
		}
		wait_for_resource(deadline, "large buffer", "pgraft.large_buffers");
	}
}

/* ---------- requests ---------- */

/* Fills the claimed slot and passes it to the worker in the given state. */
static void
submit(StringInfo request, int64 deadline, PgraftSlotState state)
{
	PgraftSlot *slot = call.slot;

	slot->procno = PGRAFT_MY_PROCNO;
	slot->opcode = pgraft_wire_op(request->data, request->len);
	slot->request_len = request->len;
	slot->response_len = 0;
	slot->large = -1;
	slot->in_large = 0;
	slot->deadline_ns = deadline;
	if (request->len > PGRAFT_SLOT_DATA_SIZE || (call.flags & PGRAFT_CALL_LARGE) != 0)
		claim_large();
	if (request->len > PGRAFT_SLOT_DATA_SIZE)
	{
		memcpy(pgraft_large(slot->large), request->data, request->len);
		slot->in_large = PGRAFT_LARGE_REQUEST;
	}
	else
		memcpy(slot->data, request->data, request->len);

	/* The compare-and-swap is a barrier: the worker sees the contents. */
	(void) slot_change(PGRAFT_SLOT_CLAIMED, state);
	pgraft_slot_mark_ready(slot);
}

/* Whether CHECK_FOR_INTERRUPTS() will terminate the session. */
static bool
session_is_terminating(void)
{
#if PG_VERSION_NUM >= 170000
	if (TransactionTimeoutPending)
		return true;
#endif
	return ProcDiePending;
}

/* Waits until the slot is DONE.  Raises an error if that does not happen. */
static void
wait_for_response(int64 deadline)
{
	for (;;)
	{
		PgraftSlotState state = PGRAFT_SLOT_STATE(slot_word());
		int64 left = deadline + GRACE_NS - pgraft_boottime();

		if (state == PGRAFT_SLOT_DONE)
			return;
		/* Warn before the FATAL error: clients may ignore what follows it. */
		if (session_is_terminating() && state == PGRAFT_SLOT_TAKEN)
			warn_unknown(possible_effect());
		CHECK_FOR_INTERRUPTS();

		if (pgraft_status()->worker_pid == 0)
			fail_request("The pgraft worker has ended.",
						 "It restarts automatically. Check the server log for the reason.");
		else if (left <= 0)
			fail_request("The pgraft worker did not respond in time.",
						 "Try again, or increase \"pgraft.command_timeout\".");
		else
			pgraft_wait_latch((long) Min(left / 1000000 + 1, CHECK_WORKER_MS));
	}
}

/* Raises an error if the worker does not accept requests. */
static void
check_worker(const char *operation)
{
	const char *reason = pgraft_worker_refuses();

	if (reason != NULL)
		ereport(ERROR, (errcode(PGRAFT_ERRCODE_NOT_ACCEPTED), errmsg("pgraft request was not accepted: %s", operation),
						errdetail_internal("%s", reason),
						pgraft_status()->message[0] == '\0' ? errhint("Check the server log for the reason.") : 0));
}

static int
timeout_ms(PgraftOp op, int flags)
{
	/* A node listens for an existing cluster, and then elects itself.  Each takes up to two election timeouts. */
	if (op == PGRAFT_OP_INIT || op == PGRAFT_OP_RESTORE)
		return pgraft_command_timeout + 4 * pgraft_election_timeout;
	/* The members check the change, store it, and then use it. */
	if (op == PGRAFT_OP_CONFIG_CHANGE)
		return 3 * pgraft_command_timeout;
	return (flags & PGRAFT_CALL_BRIEF) ? Min(pgraft_command_timeout, PGRAFT_BRIEF_MS) : pgraft_command_timeout;
}

/*
 * Sends a request and returns the response, allocated in the current memory
 * context.  The response may be an error of the engine.
 */
PgraftResponse
pgraft_call_raw(StringInfo request, int flags)
{
	PgraftOp op = pgraft_wire_op(request->data, request->len);
	const char *operation = pgraft_op_name(op);
	int max_len = PGRAFT_REQUEST_MAX;
	int64 deadline;
	PgraftResponse response;

	pgraft_require_preload();
	if (request->data[1] == PGRAFT_OP_AUTHORIZED)
		max_len += PGRAFT_AUTHORIZED_HEADER_SIZE;
	if (request->len > max_len)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED), errmsg("pgraft request is too large: %s", operation),
						errdetail("The request has %d bytes; the maximum is %d bytes.", request->len, max_len)));
	if (!exit_callback_registered)
	{
		before_shmem_exit(abandon_at_exit, (Datum) 0);
		exit_callback_registered = true;
	}
	Assert(call.slot == NULL);
	check_worker(operation);

	PG_TRY();
	{
		claim_slot(flags, op);
		deadline = pgraft_boottime() + PGRAFT_NS_PER_MS * timeout_ms(op, flags);
		submit(request, deadline, PGRAFT_SLOT_READY);
		wait_for_response(deadline);

		response = slot_response();
		response.data = memcpy(palloc(response.len + 1), response.data, response.len);
		release_slot();
	}
	PG_CATCH();
	{
		if (call.slot != NULL)
			abandon_request();
		PG_RE_THROW();
	}
	PG_END_TRY();
	return response;
}

/* Sends a request.  An error of the engine is raised here. */
PgraftResponse
pgraft_call(StringInfo request, int flags)
{
	PgraftResponse response = pgraft_call_raw(request, flags);

	pgraft_wire_open(&response);
	return response;
}

/*
 * Passes a small request to the worker without waiting for a response.  Returns
 * false if the worker does not accept it in time.  Raises no error, so that a
 * session can call it after an error and at exit.
 */
bool
pgraft_send(StringInfo request)
{
	int64 now = pgraft_boottime();
	int64 deadline = now + CLAIM_TIMEOUT_NS;

	Assert(request->len <= PGRAFT_SLOT_DATA_SIZE);
	if (call.slot != NULL)
		abandon_request();
	while (pgraft_worker_refuses() == NULL && now < deadline)
	{
		if (try_claim_slot(0, pgraft_wire_op(request->data, request->len)))
		{
			submit(request, now + UNATTENDED_TIMEOUT_NS, PGRAFT_SLOT_UNATTENDED);
			call.slot = NULL;
			return true;
		}
		pg_usleep(2000);
		now = pgraft_boottime();
	}
	return false;
}
