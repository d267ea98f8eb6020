/*
 * doctor_funcs.c
 *	  Runs the checks in sql/health.sql.
 *
 * Each check has a subtransaction and a time limit.  If it fails, that is a finding, and
 * the other checks still run.  PL/pgSQL cannot limit the time of a part of a statement.
 */
#include "prelude.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "funcapi.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/resowner.h"
#include "utils/timeout.h"

#include "shmem/status.h"
#include "sql/rows.h"
#include "query/query.h"

PG_FUNCTION_INFO_V1(pgraft_doctor);

#define CHECKS \
	"SELECT code, 'the ' || translate(code, '_', ' '), seconds, query FROM pgraft_doctor_checks() WHERE applies"

static volatile sig_atomic_t timed_out = false;

static void
handle_timeout(void)
{
	timed_out = true;
	InterruptPending = true;
	QueryCancelPending = true;
	SetLatch(MyLatch);
}

/* Other roles choose parts of the texts, such as names of databases.  They must not add lines. */
static void
add_line(PgraftRow *row, const char *text)
{
	char *line = pstrdup(text != NULL ? text : "");

	for (char *c = line; *c != '\0'; c++)
		if ((unsigned char) *c < ' ' || *c == '\x7f')
			*c = '?';
	pgraft_row_add_text(row, line, text != NULL);
}

static void
emit(FunctionCallInfo fcinfo, const char *member, const char *problem, const char *hint, const char *code,
	 const char *subjects)
{
	PgraftRow row = {.columns = 0};

	add_line(&row, member);
	add_line(&row, hint != NULL ? "problem" : "note");
	add_line(&row, problem);
	add_line(&row, hint);
	add_line(&row, code);
	add_line(&row, subjects);
	pgraft_row_emit(fcinfo, &row);
}

/* Returns NULL also for a column that the query does not have. */
static char *
value(const SPITupleTable *table, uint64 row, int column)
{
	return SPI_getvalue(table->vals[row], table->tupdesc, column);
}

static SPITupleTable *
select_rows(const char *query, const char *own_name)
{
	Oid type = TEXTOID;
	Datum argument = CStringGetTextDatum(own_name);
	int result = SPI_execute_with_args(query, 1, &type, &argument, NULL, true, 0);

	if (result != SPI_OK_SELECT)
		elog(ERROR, "could not run a check: %s", SPI_result_code_string(result));
	return SPI_tuptable;
}

static void
run_with_limit(FunctionCallInfo fcinfo, const char *own_name, const char *code, int seconds, const char *query)
{
	static TimeoutId timeout = MAX_TIMEOUTS;

	if (timeout == MAX_TIMEOUTS)
		timeout = RegisterTimeout(USER_TIMEOUT, handle_timeout);
	timed_out = false;
	enable_timeout_after(timeout, seconds * 1000);
	PG_TRY();
	{
		const SPITupleTable *found = select_rows(query, own_name);

		for (uint64 i = 0; i < found->numvals; i++)
			emit(fcinfo, value(found, i, 1), value(found, i, 2), value(found, i, 3),
				 value(found, i, 4) != NULL ? value(found, i, 4) : code, value(found, i, 5));
	}
	PG_FINALLY();
	{
		disable_timeout(timeout, false);
		/* A timeout at the very end must not cancel the next check. */
		if (timed_out)
			QueryCancelPending = false;
	}
	PG_END_TRY();
}

static void
check(FunctionCallInfo fcinfo, const char *own_name, const SPITupleTable *checks, uint64 row)
{
	const char *subject = value(checks, row, 2);
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	ErrorData *volatile error = NULL;

	/* That process has little time for all checks.  Exceeding this lower limit is only a note. */
	const volatile int limit = pgraft_is_query_worker ? 1 : pg_strtoint32(value(checks, row, 3));

	BeginInternalSubTransaction(NULL);
	PG_TRY();
	{
		run_with_limit(fcinfo, own_name, value(checks, row, 1), limit, value(checks, row, 4));
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
	}
	PG_END_TRY();
	/* A check changes nothing. */
	RollbackAndReleaseCurrentSubTransaction();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	if (error == NULL)
		return;
	if (timed_out)
		emit(fcinfo, own_name, psprintf("%s: checking %s took longer than %d s", own_name, subject, limit),
			 pgraft_is_query_worker ? NULL : "The machine or the network may be overloaded.", "check_failed", NULL);
	else if (error->sqlerrcode == ERRCODE_QUERY_CANCELED)
		ReThrowError(error);
	else
		emit(fcinfo, own_name, psprintf("%s: could not check %s: %s", own_name, subject, error->message),
			 error->hint != NULL ? error->hint : "Remove this cause, and check again.", "check_failed", NULL);
}

Datum
pgraft_doctor(PG_FUNCTION_ARGS)
{
	const char *name;
	const SPITupleTable *checks;

	pgraft_require_preload();
	InitMaterializedSRF(fcinfo, 0);
	name = GetConfigOption("pgraft.name", false, false);
	if (name[0] == '\0')
		name = psprintf("n%d", Max(1, pg_strtoint32(GetConfigOption("pgraft.node_id", false, false))));
	if (SPI_connect() != SPI_OK_CONNECT)
		elog(ERROR, "could not run the checks: SPI_connect failed");
	checks = select_rows(psprintf(CHECKS "%s", PG_GETARG_BOOL(0) ? " AND seconds <= 5" : ""), name);
	for (uint64 i = 0; i < checks->numvals; i++)
		check(fcinfo, name, checks, i);
	SPI_finish();
	return (Datum) 0;
}
