/*
 * named_rows.c
 *	  Converts rows with named columns to the result type of a SQL function.
 *
 * The engine sends each value as text; see org.pgraft.node.protocol.NamedRow.  The declaration of
 * the function selects the columns and their types.  A column that a row lacks is
 * null.  So a new column needs no C code.
 *
 * A row is a list of strings: a name, its value, the next name, and so on.
 */
#include "prelude.h"

#include "funcapi.h"
#include "utils/tuplestore.h"

#include "shmem/text.h"
#include "sql/named_rows.h"

/*
 * Sends a request, and returns a list of rows.  If a value cannot be converted to the
 * encoding of the database, it is null with "user_data", and otherwise contains
 * question marks.
 */
List *
pgraft_call_rows(StringInfo request, int flags, bool user_data)
{
	PgraftResponse response = pgraft_call(request, flags);
	List *rows = NIL;

	for (int rows_left = pgraft_wire_get_u16(&response); rows_left > 0; rows_left--)
	{
		List *row = NIL;

		for (int left = pgraft_wire_get_u16(&response); left > 0; left--)
		{
			char *name = pgraft_wire_get_text(&response);
			PgraftBytes value = pgraft_wire_get_bytes(&response);

			row = pgraft_column_add(row, name,
									user_data ? pgraft_text_or_null(value) : pgraft_lossy_text(value.data, value.len));
		}
		rows = lappend(rows, row);
	}
	pgraft_wire_close(&response);
	return rows;
}

/* The same for a request without arguments, whose result can be large. */
List *
pgraft_ask_rows(PgraftOp op, int flags)
{
	StringInfoData request;

	pgraft_wire_begin(&request, op);
	return pgraft_call_rows(&request, PGRAFT_CALL_LARGE | flags, false);
}

/* Returns the row with another column.  The strings are not copied; "value" can be NULL. */
List *
pgraft_column_add(List *row, const char *name, const char *value)
{
	if (value == NULL)
		return row;
	return lappend(lappend(row, unconstify(char *, name)), unconstify(char *, value));
}

/* Returns the value of a column, or "if_null". */
char *
pgraft_column(const List *row, const char *name, const char *if_null)
{
	for (int i = 0; i < list_length(row); i += 2)
	{
		if (strcmp(list_nth(row, i), name) == 0)
			return list_nth(row, i + 1);
	}
	return unconstify(char *, if_null);
}

static HeapTuple
tuple_of(AttInMetadata *type, const List *row)
{
	char **values = palloc(type->tupdesc->natts * sizeof(char *));

	for (int i = 0; i < type->tupdesc->natts; i++)
		values[i] = pgraft_column(row, NameStr(TupleDescAttr(type->tupdesc, i)->attname), NULL);
	return BuildTupleFromCStrings(type, values);
}

/* Adds rows to the result of a set-returning function, after InitMaterializedSRF(). */
void
pgraft_named_rows_emit(FunctionCallInfo fcinfo, const List *rows)
{
	ReturnSetInfo *result = (ReturnSetInfo *) fcinfo->resultinfo;
	AttInMetadata *type = TupleDescGetAttInMetadata(result->setDesc);

	for (int i = 0; i < list_length(rows); i++)
		tuplestore_puttuple(result->setResult, tuple_of(type, list_nth(rows, i)));
}

/* Returns the row as the result of a function that returns a single row. */
Datum
pgraft_named_row_return(FunctionCallInfo fcinfo, const List *row)
{
	TupleDesc descriptor;

	if (get_call_result_type(fcinfo, NULL, &descriptor) != TYPEFUNC_COMPOSITE)
		elog(ERROR, "return type must be a row type");
	return HeapTupleGetDatum(tuple_of(TupleDescGetAttInMetadata(descriptor), row));
}
