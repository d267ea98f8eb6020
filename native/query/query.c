/*
 * query.c
 *	  Runs the queries of the engine.
 *
 * The engine has no session.  It writes a database and a query to shared memory
 * (QueryPage.java).  A background worker connects, writes the rows back, and exits.  It is a
 * child of the postmaster, so it finds the same locales and libraries as a session.  But
 * login triggers, pg_hba.conf and connection limits do not apply to it.  Each purpose has its
 * own page and process, so a check that hangs does not hold up the repair of roles.
 *
 * Only that repair can write.  Its commit waits neither for the fence nor for standbys, which
 * may need the role to connect.  If a failover loses this commit, the next primary repeats it.
 * No client receives an acknowledgement for it, and commits that wait for standbys remain
 * invisible.  On a deposed primary, it is rewound like the WAL of autovacuum.
 *
 * Threads: a single one, and the worker's main thread for pgraft_query_round().
 * Locks: those of the queries; BackgroundWorkerLock in that function.
 */
#include "prelude.h"

#include "access/xact.h"
#include "executor/spi.h"
#include "postmaster/bgworker.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"
#include "utils/timeout.h"

#include "failover/background/short_worker.h"
#include "failover/fence/commit.h"
#include "failover/fence/postmaster_status.h"
#include "failover/settings/own_settings.h"
#include "query/library_check.h"
#include "query/query.h"
#include "shmem/shared.h"

/* DROP DATABASE waits 5 seconds for other sessions.  This also limits how long replay can wait for the snapshot. */
#define READ_LIMIT_MS 4000

/* A process that still runs after this time hangs, for example on a disk. */
#define HANG_NS (30 * PGRAFT_NS_PER_S)

/* Other roles choose the names in requirements.  A few long ones must not displace the rest. */
#define REQUIREMENT_LENGTH_MAX 200
#define VALUE_LENGTH_MAX	   2000

/* The columns of Requirements.java. */
enum
{
	COLUMN_KIND = 1,
	COLUMN_NAME,
	COLUMN_ESSENTIAL,
	COLUMN_DATABASE,
	COLUMN_OID,
	COLUMN_TEST
};

/* A process, and the number of the query that it runs. */
typedef struct Run
{
	PgraftQueryPurpose purpose;
	int64 number;
	BackgroundWorkerHandle *process;
	int64 started_ns;
} Run;

bool pgraft_is_query_worker = false;

static PgraftQuery *
page(const Run *run)
{
	return &pgraft_failover()->queries[run->purpose];
}

static void
set_result(const Run *run, const char *rows, const char *error, bool refused)
{
	PgraftQuery *query = page(run);

	/* After a restart of the engine, a process for an earlier query can remain. */
	if (run->number != PGRAFT_READ(query->started) || run->number == PGRAFT_READ(query->finished))
		return;
	if (strlcpy(query->rows, rows, sizeof(query->rows)) >= sizeof(query->rows))
		error = "there are too many results";
	strlcpy(query->error, error, sizeof(query->error));
	query->refused = refused;
}

/* ---------- the worker's main thread ---------- */

static void
fail(Run *run, const char *error)
{
	run->number = page(run)->started;
	set_result(run, "", error, false);
	page(run)->finished = run->number;
}

static void
start(Run *run)
{
	MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);
	Datum argument;

	run->number = page(run)->started;
	run->started_ns = pgraft_boottime();
	set_result(run, "", "the process has ended without a result", false);
	argument = Int64GetDatum(run->number * PGRAFT_QUERIES + run->purpose);
	/* The other purposes try again in each round, until the engine gives up. */
	if (!pgraft_short_worker_start("pgraft query", "pgraft_query_main", argument, &run->process) &&
		run->purpose == PGRAFT_QUERY_REQUIREMENTS)
		fail(run, "all of max_worker_processes are in use");
	MemoryContextSwitchTo(context);
}

/* Runs one process at a time.  Returns whether it runs now. */
static bool
advance(Run *run)
{
	pid_t pid;

	if (page(run)->finished == page(run)->started)
		return false;
	if (run->process == NULL)
	{
		/* Otherwise the process would wait for its start, or commit during a switchover. */
		if (!pgraft_server_accepts_connections() ||
			(run->purpose == PGRAFT_QUERY_ROLES && pgraft_failover()->closing != 0))
			return false;
		start(run);
	}
	else if (GetBackgroundWorkerPid(run->process, &pid) == BGWH_STOPPED)
	{
		pfree(run->process);
		run->process = NULL;
		page(run)->finished = run->number;
	}
	else if (pgraft_boottime() - run->started_ns > HANG_NS)
		fail(run, "the process \"pgraft query\" hangs");
	return true;
}

/* Called in each round of the worker.  Returns whether the next round shall come soon, because somebody waits. */
bool
pgraft_query_round(void)
{
	static Run runs[PGRAFT_QUERIES];
	bool awaited = false;

	/* The later purposes are more urgent, and get a free process first. */
	for (int i = PGRAFT_QUERIES - 1; i >= 0; i--)
	{
		runs[i].purpose = i;
		awaited |= advance(&runs[i]) && page(&runs[i])->awaited != 0;
	}
	return awaited;
}

/* ---------- the process ---------- */

static Run own;

/* Timeouts, conflicts and a lack of memory say nothing about a database. */
static bool
is_overload(int sqlstate)
{
	int category = ERRCODE_TO_CATEGORY(sqlstate);

	return category == ERRCODE_OPERATOR_INTERVENTION || category == ERRCODE_INSUFFICIENT_RESOURCES ||
		   category == ERRCODE_TRANSACTION_ROLLBACK;
}

/* emit_log_hook: the engine reports the error of a check once, and not for each attempt. */
static void
keep_error(ErrorData *error)
{
	if (error->elevel >= ERROR && error->sqlerrcode == ERRCODE_ADMIN_SHUTDOWN)
		set_result(&own, "", "the check has taken too long", false);
	else if (error->elevel >= ERROR)
		set_result(&own, "", error->detail != NULL ? psprintf("%s. %s", error->message, error->detail) : error->message,
				   !is_overload(error->sqlerrcode));
	error->output_to_server = error->elevel == PANIC;
}

static void
end_process(void)
{
	InterruptPending = true;
	ProcDiePending = true;
	SetLatch(MyLatch);
}

static SPITupleTable *
select_rows(const char *query)
{
	if (SPI_execute(query, true, 0) != SPI_OK_SELECT)
		elog(ERROR, "could not run a query");
	return SPI_tuptable;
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
		const SPITupleTable *result = select_rows(query);

		MemoryContextSwitchTo(context);
		if (result->numvals > 0)
			reason = SPI_getvalue(result->vals[0], result->tupdesc, 1);
	}
	PG_CATCH();
	{
		/* These errors do not show that something is missing. */
		if (is_overload(geterrcode()) || geterrcode() == ERRCODE_LOCK_NOT_AVAILABLE)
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
	int limit = own.purpose == PGRAFT_QUERY_REQUIREMENTS ? REQUIREMENT_LENGTH_MAX : VALUE_LENGTH_MAX;

	for (int i = 0; value != NULL && value[i] != '\0' && i < limit; i++)
		appendStringInfoChar(rows, (char) ((unsigned char) value[i] < ' ' ? '?' : value[i]));
	appendStringInfoChar(rows, end);
}

/* Runs the test of a requirement; see TestedRow.java. */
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

/* Begins a transaction.  The login itself can fail, or wait for a lock. */
static void
begin(const PgraftQuery *query)
{
	char *lock_timeout = psprintf("%d", (int) query->lock_timeout_ms);

	SetConfigOption("lock_timeout", lock_timeout, PGC_SUSET, PGC_S_OVERRIDE);
	if (query->oid != 0)
		BackgroundWorkerInitializeConnectionByOid((Oid) query->oid, InvalidOid, BGWORKER_BYPASS_ALLOWCONN);
	else
		BackgroundWorkerInitializeConnection(pstrdup(query->database), NULL, BGWORKER_BYPASS_ALLOWCONN);
	/* The owner of the database can have changed the search path, and this process is a superuser. */
	pgraft_own_settings_use();
	SetConfigOption("lock_timeout", lock_timeout, PGC_SUSET, PGC_S_OVERRIDE);
	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	if (SPI_connect() != SPI_OK_CONNECT)
		elog(ERROR, "SPI_connect failed");
}

static void
read_rows(const PgraftQuery *query)
{
	const SPITupleTable *result;
	StringInfoData rows;

	enable_timeout_after(RegisterTimeout(USER_TIMEOUT, end_process), READ_LIMIT_MS);
	emit_log_hook = keep_error;
	SetConfigOption("log_min_messages", "error", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("lc_messages", "C", PGC_SUSET, PGC_S_OVERRIDE);
	begin(query);
	result = select_rows(pstrdup(query->text));
	initStringInfo(&rows);
	for (uint64 i = 0; i < result->numvals && rows.len < (int) sizeof(query->rows); i++)
	{
		int columns = result->tupdesc->natts;

		CHECK_FOR_INTERRUPTS();
		if (own.purpose == PGRAFT_QUERY_REQUIREMENTS)
			test_row(result->vals[i], result->tupdesc, &rows);
		else
			for (int column = 1; column <= columns; column++)
				append_value(&rows, SPI_getvalue(result->vals[i], result->tupdesc, column),
							 column < columns ? '\t' : '\n');
	}
	set_result(&own, rows.data, "", false);
	/* Unlike a commit, this never waits for the fence. */
	AbortCurrentTransaction();
}

/* What the script does, and its errors, are in the server log. */
static void
repair_roles(const PgraftQuery *query)
{
	pgraft_commits_locally = true;
	SetConfigOption("synchronous_commit", "local", PGC_SUSET, PGC_S_OVERRIDE);
	begin(query);
	if (SPI_execute(pstrdup(query->text), false, 0) != SPI_OK_UTILITY)
		elog(ERROR, "could not repair the roles of the members");
	SPI_finish();
	PopActiveSnapshot();
	CommitTransactionCommand();
	set_result(&own, "", "", false);
}

void
pgraft_query_main(Datum argument)
{
	own.purpose = DatumGetInt64(argument) % PGRAFT_QUERIES;
	own.number = DatumGetInt64(argument) / PGRAFT_QUERIES;
	pgraft_is_query_worker = true;
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	if (own.purpose == PGRAFT_QUERY_ROLES)
		repair_roles(page(&own));
	else
		read_rows(page(&own));
}
