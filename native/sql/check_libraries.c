/*
 * check_libraries.c
 *	  SQL function that looks for libraries that standbys lack.
 *
 * The databases of all servers are the same, but the libraries of their functions are
 * not copied.  A standby does not need them before it is the primary.
 */
#include "prelude.h"

#include "access/xlog.h"
#include "catalog/pg_type.h"
#include "funcapi.h"
#include "utils/array.h"
#include "utils/builtins.h"

#include "guc.h"
#include "shmem/status.h"
#include "sql/failover_funcs.h"
#include "sql/rows.h"

PG_FUNCTION_INFO_V1(pgraft_check_libraries);

/* Some libraries refuse to be loaded after the start of the server, but they are there. */
static bool
is_missing(int sqlstate)
{
	int category = ERRCODE_TO_CATEGORY(sqlstate);

	return category == ERRCODE_TO_CATEGORY(ERRCODE_UNDEFINED_FILE) ||
		   category == ERRCODE_TO_CATEGORY(ERRCODE_INTERNAL_ERROR);
}

/* Returns the error, or NULL. */
static char *
try_to_load(const char *library)
{
	MemoryContext context = CurrentMemoryContext;
	char *volatile error = NULL;

	PG_TRY();
	{
		load_file(library, false);
	}
	PG_CATCH();
	{
		ErrorData *data;

		MemoryContextSwitchTo(context);
		data = CopyErrorData();
		if (data->sqlerrcode == ERRCODE_QUERY_CANCELED)
			PG_RE_THROW();
		FlushErrorState();
		if (is_missing(data->sqlerrcode))
			error = data->message;
	}
	PG_END_TRY();
	return error;
}

static void
emit(FunctionCallInfo fcinfo, const char *member, const char *library, const char *error)
{
	PgraftRow row = {.columns = 0};

	pgraft_row_add_text(&row, member, true);
	pgraft_row_add_text(&row, library, true);
	pgraft_row_add_text(&row, error, true);
	pgraft_row_emit(fcinfo, &row);
}

Datum
pgraft_check_libraries(PG_FUNCTION_ARGS)
{
	Datum *values;
	int count;
	List *libraries = NIL;
	List *statements = NIL;
	ListCell *cell;

	pgraft_require_preload();
	InitMaterializedSRF(fcinfo, 0);
	if (!pgraft_failover_enabled || pgraft_witness)
		return (Datum) 0;
	deconstruct_array(PG_GETARG_ARRAYTYPE_P(0), TEXTOID, -1, false, TYPALIGN_INT, &values, NULL, &count);
	for (int i = 0; i < count; i++)
	{
		char *library = TextDatumGetCString(values[i]);

		libraries = lappend(libraries, library);
		statements = lappend(statements, psprintf("LOAD %s", quote_literal_cstr(library)));
		if (RecoveryInProgress())
		{
			char *error = try_to_load(library);

			if (error != NULL)
				emit(fcinfo, pgraft_own_name(), library, error);
		}
	}
	foreach(cell, pgraft_other_servers())
	{
		PgraftOtherServer *server = lfirst(cell);
		PgraftStatementResult *results;

		/* Standbys that do not stream are reported elsewhere. */
		if (!server->streams)
			continue;
		results = pgraft_other_server_run(server, statements);
		for (int i = 0; i < count; i++)
			if (results[i].error != NULL && is_missing(results[i].sqlstate))
				emit(fcinfo, server->name, list_nth(libraries, i), results[i].error);
	}
	return (Datum) 0;
}
