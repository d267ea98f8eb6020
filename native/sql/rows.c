/*
 * rows.c
 *	  Result rows of SQL functions, built column by column.
 *
 * During an upgrade, the library and the declarations of the functions have different
 * versions.  A later version only appends columns.  So a column that is not declared is
 * left out, and one that the library lacks is null.
 */
#include "prelude.h"

#include "access/htup_details.h"
#include "funcapi.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"
#include "utils/tuplestore.h"

#include "shmem/status.h"
#include "sql/rows.h"

/* Adds a column.  It is NULL if the value is not known. */
void
pgraft_row_add(PgraftRow *row, Datum value, bool known)
{
	Assert(row->columns < PGRAFT_ROW_COLUMNS_MAX);
	row->values[row->columns] = known ? value : (Datum) 0;
	row->nulls[row->columns] = !known;
	row->columns++;
}

/* Adds a count, size or position.  A negative number means that it is not known. */
void
pgraft_row_add_bigint(PgraftRow *row, int64 number, bool known)
{
	pgraft_row_add(row, Int64GetDatum(number), known && number >= 0);
}

void
pgraft_row_add_int(PgraftRow *row, int32 number, bool known)
{
	pgraft_row_add(row, Int32GetDatum(number), known);
}

void
pgraft_row_add_text(PgraftRow *row, const char *text, bool known)
{
	pgraft_row_add(row, known ? CStringGetTextDatum(text) : (Datum) 0, known);
}

/* Adds a time that is given in milliseconds since the Unix epoch. */
void
pgraft_row_add_time(PgraftRow *row, int64 unix_ms, bool known)
{
	pgraft_row_add(row, TimestampTzGetDatum(pgraft_timestamp(unix_ms)), known);
}

static void
fill_declared(PgraftRow *row, TupleDesc declared)
{
	if (declared->natts > PGRAFT_ROW_COLUMNS_MAX)
		elog(ERROR, "a result must not have more than %d columns", PGRAFT_ROW_COLUMNS_MAX);
	while (row->columns < declared->natts)
		pgraft_row_add(row, (Datum) 0, false);
}

/* Adds the row to the result of a set-returning function and starts the next one. */
void
pgraft_row_emit(FunctionCallInfo fcinfo, PgraftRow *row)
{
	ReturnSetInfo *result = (ReturnSetInfo *) fcinfo->resultinfo;

	fill_declared(row, result->setDesc);
	tuplestore_putvalues(result->setResult, result->setDesc, row->values, row->nulls);
	row->columns = 0;
}

/* Returns the row as the result of a function that returns a single row. */
Datum
pgraft_row_return(FunctionCallInfo fcinfo, PgraftRow *row)
{
	TupleDesc descriptor;

	if (get_call_result_type(fcinfo, NULL, &descriptor) != TYPEFUNC_COMPOSITE)
		elog(ERROR, "return type must be a row type");
	fill_declared(row, descriptor);
	return HeapTupleGetDatum(heap_form_tuple(BlessTupleDesc(descriptor), row->values, row->nulls));
}
