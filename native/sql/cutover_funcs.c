/*
 * cutover_funcs.c
 *	  SQL functions for major upgrades and restores.
 *
 * The leader records the orders, and the servers carry them out (org.pgraft.database.cutover).
 */
#include "prelude.h"

#include "catalog/pg_type.h"
#include "funcapi.h"
#include "libpq/pqformat.h"
#include "utils/array.h"
#include "utils/builtins.h"

#include "shmem/request.h"
#include "shmem/text.h"
#include "sql/arguments.h"
#include "sql/named_rows.h"

PG_FUNCTION_INFO_V1(pgraft_cutover_order);
PG_FUNCTION_INFO_V1(pgraft_cutover);
PG_FUNCTION_INFO_V1(pgraft_cutover_findings);

#define OPTIONS_MAX 32

/* An order can name programs, so a grant on the function is not enough. */
Datum
pgraft_cutover_order(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	Datum *options;
	int count;
	List *rows;

	if (!superuser())
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("must be superuser to upgrade or restore the cluster")));
	pgraft_not_null(fcinfo, 1, "options");
	deconstruct_array(PG_GETARG_ARRAYTYPE_P(1), TEXTOID, -1, false, TYPALIGN_INT, &options, NULL, &count);
	if (count > OPTIONS_MAX)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED), errmsg("cannot pass more than %d options", OPTIONS_MAX)));

	pgraft_wire_begin(&request, PGRAFT_OP_CUTOVER_ORDER);
	pgraft_wire_put_bytes(&request, pgraft_value_argument(fcinfo, 0, PGRAFT_TEXT, "action"));
	pq_sendint16(&request, (uint16) count);
	for (int i = 0; i < count; i++)
	{
		const char *option = TextDatumGetCString(options[i]);

		pgraft_wire_put_bytes(&request, pgraft_utf8(option, (int) strlen(option), "option"));
	}
	rows = pgraft_call_rows(&request, PGRAFT_CALL_WRITE, false);
	PG_RETURN_INT64(pg_strtoint64(pgraft_column(linitial(rows), "id", "")));
}

/* The first row describes the cutover, and the others are its findings. */
static List *
read_rows(FunctionCallInfo fcinfo)
{
	InitMaterializedSRF(fcinfo, 0);
	return pgraft_ask_rows(PGRAFT_OP_CUTOVER_STATUS, 0);
}

Datum
pgraft_cutover(PG_FUNCTION_ARGS)
{
	pgraft_named_rows_emit(fcinfo, list_truncate(read_rows(fcinfo), 1));
	return (Datum) 0;
}

Datum
pgraft_cutover_findings(PG_FUNCTION_ARGS)
{
	pgraft_named_rows_emit(fcinfo, list_delete_first(read_rows(fcinfo)));
	return (Datum) 0;
}
