/*
 * database_check.c
 *	  Tests whether this server has the locales, libraries and files that a database needs.
 *
 * The engine names a database and a query (DatabaseChecks.java, Requirements.java).  A
 * background worker connects, runs the test in each row of the query, and exits.  It is a
 * child of the postmaster, so it finds the same locales and libraries as a session.  But
 * login triggers, pg_hba.conf and connection limits do not apply to it.
 *
 * Threads: a single one, and the worker's main thread for pgraft_database_check_round().
 * Locks: those of the queries; BackgroundWorkerLock in that function.
 */
#include "prelude.h"

#include "access/xact.h"
#include "executor/spi.h"
#include "postmaster/bgworker.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"

#include "failover/background/short_worker.h"
#include "failover/settings/own_settings.h"
#include "failover/fence/postmaster_status.h"
#include "shmem/shared.h"
#include "query/database_check.h"
#include "query/library_check.h"

/* A process that still runs after this time hangs, for example on a disk. */
#define HANG_NS (30 * PGRAFT_NS_PER_S)

/* Replay can wait for this process, so this process must not wait for replay. */
#define LOCK_TIMEOUT "200ms"

#define VALUE_LENGTH_MAX 200

enum
{
	COLUMN_KIND = 1,
	COLUMN_NAME,
	COLUMN_ESSENTIAL,
	COLUMN_DATABASE,
	COLUMN_OID,
	COLUMN_TEST
};

/* The step that this process takes, or that the worker has started last. */
static int64 step = 0;

static PgraftDatabaseCheck *
page(void)
{
	return &pgraft_failover()->database_check;
}

static void
set_result(const char *rows, const char *error)
{
	/* After a restart of the engine, a process for an earlier step can remain. */
	if (step != PGRAFT_READ(page()->steps) || step == PGRAFT_READ(page()->finished_steps))
		return;
	if (strlcpy(page()->rows, rows, sizeof(page()->rows)) >= sizeof(page()->rows))
		error = "there are too many results";
	strlcpy(page()->error, error, sizeof(page()->error));
}

/* ---------- the worker's main thread ---------- */

static void
fail_step(const char *error)
{
	step = page()->steps;
	set_result("", error);
	page()->finished_steps = step;
}

/* Returns NULL if the step has failed. */
static BackgroundWorkerHandle *
start_step(void)
{
	MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);
	BackgroundWorkerHandle *process = NULL;

	step = page()->steps;
	set_result("", "the process has ended without a result");
	if (!pgraft_short_worker_start("pgraft database check", "pgraft_database_check_main", Int64GetDatum(step),
								   &process))
		fail_step("all of max_worker_processes are in use");
	MemoryContextSwitchTo(context);
	return process;
}

/* Runs one process at a time.  Returns whether a session waits for it, so that the next round shall come soon. */
bool
pgraft_database_check_round(void)
{
	static BackgroundWorkerHandle *process = NULL;
	static int64 started_ns = 0;
	pid_t pid;

	if (page()->finished_steps == page()->steps)
		return false;
	if (process == NULL)
	{
		if (!pgraft_server_accepts_connections())
			return false;
		process = start_step();
		started_ns = pgraft_boottime();
	}
	else if (GetBackgroundWorkerPid(process, &pid) == BGWH_STOPPED)
	{
		pfree(process);
		process = NULL;
		page()->finished_steps = step;
	}
	else if (pgraft_boottime() - started_ns > HANG_NS)
		fail_step("the process \"pgraft database check\" hangs");
	return (int64) pg_atomic_read_u64(&page()->requests) != page()->finished_requests;
}

/* ---------- the process ---------- */

/* emit_log_hook: the engine reports an error once, and not for each attempt. */
static void
keep_error(ErrorData *error)
{
	if (error->elevel >= ERROR && error->sqlerrcode == ERRCODE_ADMIN_SHUTDOWN)
		set_result("", "the check has taken too long");
	else if (error->elevel >= ERROR)
		set_result("", error->detail != NULL ? psprintf("%s. %s", error->message, error->detail) : error->message);
	error->output_to_server = error->elevel == PANIC;
}

static SPITupleTable *
run(const char *query)
{
	if (SPI_execute(query, true, 0) != SPI_OK_SELECT)
		elog(ERROR, "could not run a query");
	return SPI_tuptable;
}

/* Timeouts and a lack of memory do not show that something is missing. */
static bool
is_temporary(int sqlstate)
{
	int category = ERRCODE_TO_CATEGORY(sqlstate);

	return category == ERRCODE_OPERATOR_INTERVENTION || category == ERRCODE_INSUFFICIENT_RESOURCES ||
		   category == ERRCODE_TRANSACTION_ROLLBACK || sqlstate == ERRCODE_LOCK_NOT_AVAILABLE;
}

/* Returns the error of a query, or its first value, or NULL. */
static const char *
try_query(const char *query)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	const char *volatile reason = NULL;

	BeginInternalSubTransaction(NULL);
	PG_TRY();
	{
		const SPITupleTable *result = run(query);

		MemoryContextSwitchTo(context);
		if (result->numvals > 0)
			reason = SPI_getvalue(result->vals[0], result->tupdesc, 1);
	}
	PG_CATCH();
	{
		if (is_temporary(geterrcode()))
			PG_RE_THROW();
		MemoryContextSwitchTo(context);
		reason = CopyErrorData()->message;
		FlushErrorState();
	}
	PG_END_TRY();
	RollbackAndReleaseCurrentSubTransaction();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	return reason;
}

/* Other roles choose the values.  They must not add columns or lines. */
static void
append_value(StringInfo rows, const char *value, char end)
{
	for (int i = 0; value != NULL && value[i] != '\0' && i < VALUE_LENGTH_MAX; i++)
		appendStringInfoChar(rows, (char) ((unsigned char) value[i] < ' ' ? '?' : value[i]));
	appendStringInfoChar(rows, end);
}

/* See TestedRow.java. */
static void
test_row(HeapTuple row, TupleDesc columns, StringInfo rows)
{
	const char *kind = SPI_getvalue(row, columns, COLUMN_KIND);
	char *test = SPI_getvalue(row, columns, COLUMN_TEST);
	bool library_exists = false;
	const char *error = strcmp(kind, "LIBRARY") == 0 ?
							pgraft_library_check(SPI_getvalue(row, columns, COLUMN_NAME), test, &library_exists) :
							try_query(test);

	if (error == NULL && strcmp(SPI_getvalue(row, columns, COLUMN_OID), "0") == 0)
		return;
	append_value(rows, library_exists ? "LIBRARY_VERSION" : kind, '\t');
	for (int column = COLUMN_NAME; column <= COLUMN_OID; column++)
		append_value(rows, SPI_getvalue(row, columns, column), '\t');
	append_value(rows, error, '\n');
}

/* The login itself can fail, or wait for a lock. */
static void
connect_to_database(void)
{
	emit_log_hook = keep_error;
	SetConfigOption("log_min_messages", "error", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("lc_messages", "C", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("lock_timeout", LOCK_TIMEOUT, PGC_SUSET, PGC_S_OVERRIDE);
	if (page()->oid != 0)
		BackgroundWorkerInitializeConnectionByOid((Oid) page()->oid, InvalidOid, 0);
	else
		BackgroundWorkerInitializeConnection(pstrdup(page()->database), NULL, BGWORKER_BYPASS_ALLOWCONN);
	pgraft_own_settings_use();
	SetConfigOption("lock_timeout", LOCK_TIMEOUT, PGC_SUSET, PGC_S_OVERRIDE);
}

void
pgraft_database_check_main(Datum argument)
{
	const SPITupleTable *requirements;
	StringInfoData rows;

	step = DatumGetInt64(argument);
	pgraft_short_worker_begin();
	connect_to_database();
	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	if (SPI_connect() != SPI_OK_CONNECT)
		elog(ERROR, "SPI_connect failed");
	requirements = run(pstrdup(page()->query));
	initStringInfo(&rows);
	for (uint64 i = 0; i < requirements->numvals && rows.len < (int) sizeof(page()->rows); i++)
	{
		CHECK_FOR_INTERRUPTS();
		test_row(requirements->vals[i], requirements->tupdesc, &rows);
	}
	set_result(rows.data, "");
	/* Unlike a commit, this never waits for the fence. */
	AbortCurrentTransaction();
}
