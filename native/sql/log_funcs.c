/*
 * log_funcs.c
 *	  SQL functions that append to, wait for and show the Raft log.
 */
#include "prelude.h"

#include "funcapi.h"
#include "libpq/pqformat.h"
#include "utils/builtins.h"

#include "shmem/text.h"
#include "sql/arguments.h"
#include "sql/named_rows.h"
#include "sql/single_value.h"
#include "store/barrier.h"

PG_FUNCTION_INFO_V1(pgraft_log_append);
PG_FUNCTION_INFO_V1(pgraft_replicate_entry);
PG_FUNCTION_INFO_V1(pgraft_log_commit);
PG_FUNCTION_INFO_V1(pgraft_log_apply);
PG_FUNCTION_INFO_V1(pgraft_log_sync_with_leader);
PG_FUNCTION_INFO_V1(pgraft_log_list);

/* Entries per request, so that the response fits into a large buffer. */
#define ENTRIES_PER_PAGE 256

/* Appends an entry and returns its index.  Term 0 means any term. */
static int64
append(int64 term, PgraftBytes data)
{
	StringInfoData request;

	pgraft_wire_begin(&request, PGRAFT_OP_LOG_APPEND);
	pq_sendint64(&request, (uint64) term);
	pgraft_wire_put_bytes(&request, data);
	return pgraft_call_int64(&request, PGRAFT_CALL_WRITE);
}

Datum
pgraft_log_append(PG_FUNCTION_ARGS)
{
	PgraftBytes data;
	int64 term;

	pgraft_not_null(fcinfo, 0, "term");
	term = PG_GETARG_INT64(0);
	if (term < 1)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("term must be at least 1"),
						errhint("pgraft_get_term() returns the current term.")));
	data = pgraft_value_argument(fcinfo, 1, PGRAFT_TEXT, "data");
	pgraft_prevent_write("pgraft_log_append()");
	PG_RETURN_INT64(append(term, data));
}

Datum
pgraft_replicate_entry(PG_FUNCTION_ARGS)
{
	PgraftBytes data = pgraft_value_argument(fcinfo, 0, PGRAFT_TEXT, "entry_data");

	pgraft_prevent_write("pgraft_replicate_entry()");
	(void) append(0, data);
	PG_RETURN_BOOL(true);
}

static bool
wait_for_index(FunctionCallInfo fcinfo, uint8 mode)
{
	int64 index = pgraft_position_argument(fcinfo, 0, "index", NULL);
	StringInfoData request;

	pgraft_wire_begin(&request, PGRAFT_OP_LOG_WAIT);
	pq_sendbyte(&request, mode);
	pq_sendint64(&request, (uint64) index);
	return pgraft_call_bool(&request, 0);
}

Datum
pgraft_log_commit(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(wait_for_index(fcinfo, PGRAFT_WAIT_COMMITTED));
}

Datum
pgraft_log_apply(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(wait_for_index(fcinfo, PGRAFT_WAIT_APPLIED));
}

Datum
pgraft_log_sync_with_leader(PG_FUNCTION_ARGS)
{
	(void) pgraft_barrier();
	PG_RETURN_BOOL(true);
}

/* Returns up to "limit" entries from index "from" on, and how many there were. */
static int
list_page(FunctionCallInfo fcinfo, int64 from, int limit, int64 *last)
{
	StringInfoData request;
	List *rows;

	pgraft_wire_begin(&request, PGRAFT_OP_LOG_LIST);
	pq_sendint64(&request, (uint64) from);
	pq_sendint32(&request, (uint32) limit);
	rows = pgraft_call_rows(&request, PGRAFT_CALL_LARGE, true);
	pgraft_named_rows_emit(fcinfo, rows);
	if (rows != NIL)
		*last = pg_strtoint64(pgraft_column(llast(rows), "index", ""));
	return list_length(rows);
}

Datum
pgraft_log_list(PG_FUNCTION_ARGS)
{
	MemoryContext caller = CurrentMemoryContext;
	MemoryContext per_page;
	int64 from = pgraft_position_argument(fcinfo, 0, "from_index", "Use 0 to start with the first entry.");
	int32 left;

	pgraft_not_null(fcinfo, 1, "max_rows");
	left = PG_GETARG_INT32(1);
	if (left < 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("max_rows must not be negative")));
	InitMaterializedSRF(fcinfo, 0);
	per_page = AllocSetContextCreate(caller, "pgraft log", ALLOCSET_DEFAULT_SIZES);
	while (left > 0)
	{
		int64 last = from;
		int count;

		MemoryContextSwitchTo(per_page);
		count = list_page(fcinfo, from, Min(left, ENTRIES_PER_PAGE), &last);
		MemoryContextSwitchTo(caller);
		MemoryContextReset(per_page);
		if (count == 0)
			break;
		left -= count;
		from = last + 1;
	}
	MemoryContextDelete(per_page);
	return (Datum) 0;
}
