/*
 * user_data.c
 *	  Finds out whether the server has data of users.
 *
 * A new cluster replaces the data of its members by a copy of the primary.  Only
 * servers that were just created may be replaced.  One short-lived background
 * worker looks at each database, because a process can connect to one database
 * only.  Each worker starts the next one.
 *
 * The extension pgraft and empty databases do not count as user data.
 *
 * Threads: the worker's main thread, and the main threads of the background
 * workers.  Locks: none.
 */
#include "prelude.h"

#include "access/xact.h"
#include "executor/spi.h"
#include "postmaster/bgworker.h"
#include "utils/snapmgr.h"

#include "failover/background/short_worker.h"
#include "failover/settings/own_settings.h"
#include "failover/user_data.h"
#include "shmem/shared.h"

#define FIRST_DATABASE 1 /* template1 */
#define RETRY_NS	   (10 * PGRAFT_NS_PER_S)

/* initdb uses object ids below 16384, except in single-user mode. */
static const char find_user_data[] =
	"WITH own AS ("
	" SELECT d.classid, d.objid FROM pg_depend d JOIN pg_extension e ON d.refobjid = e.oid"
	" WHERE d.refclassid = 'pg_extension'::regclass AND d.deptype = 'e' AND e.extname = 'pgraft'"
	" UNION ALL SELECT 'pg_extension'::regclass, oid FROM pg_extension WHERE extname = 'pgraft'), "
	"initial AS ("
	" SELECT oid FROM pg_namespace WHERE nspname IN ('pg_catalog', 'pg_toast', 'information_schema')), "
	"objects AS ("
	" SELECT 'pg_class'::regclass AS class, oid, 'a relation' AS kind FROM pg_class"
	"  WHERE relkind NOT IN ('t', 'i') AND (oid >= 16384 OR relnamespace NOT IN (TABLE initial))"
	" UNION ALL SELECT 'pg_proc'::regclass, oid, 'a function' FROM pg_proc"
	"  WHERE oid >= 16384 OR pronamespace NOT IN (TABLE initial)"
	" UNION ALL SELECT 'pg_type'::regclass, oid, 'a type' FROM pg_type"
	"  WHERE oid >= 16384 AND typrelid = 0 AND typelem = 0"
	" UNION ALL SELECT 'pg_operator'::regclass, oid, 'an operator' FROM pg_operator WHERE oid >= 16384"
	" UNION ALL SELECT 'pg_cast'::regclass, oid, 'a cast' FROM pg_cast WHERE oid >= 16384"
	" UNION ALL SELECT 'pg_collation'::regclass, oid, 'a collation' FROM pg_collation WHERE oid >= 16384"
	" UNION ALL SELECT 'pg_ts_config'::regclass, oid, 'a text search configuration' FROM pg_ts_config WHERE oid >= "
	"16384"
	" UNION ALL SELECT 'pg_ts_dict'::regclass, oid, 'a text search dictionary' FROM pg_ts_dict WHERE oid >= 16384"
	" UNION ALL SELECT 'pg_namespace'::regclass, oid, 'a schema' FROM pg_namespace"
	"  WHERE nspname <> 'public' AND oid NOT IN (TABLE initial)"
	" UNION ALL SELECT 'pg_extension'::regclass, oid, 'an extension' FROM pg_extension WHERE oid >= 16384"
	" UNION ALL SELECT 'pg_language'::regclass, oid, 'a language' FROM pg_language WHERE oid >= 16384"
	" UNION ALL SELECT 'pg_foreign_data_wrapper'::regclass, oid, 'a foreign-data wrapper' FROM pg_foreign_data_wrapper"
	"  WHERE oid >= 16384"
	" UNION ALL SELECT 'pg_event_trigger'::regclass, oid, 'an event trigger' FROM pg_event_trigger"
	" UNION ALL SELECT 'pg_publication'::regclass, oid, 'a publication' FROM pg_publication"
	" UNION ALL SELECT 'pg_subscription'::regclass, oid, 'a subscription' FROM pg_subscription"
	" UNION ALL SELECT 'pg_tablespace'::regclass, oid, 'a tablespace' FROM pg_tablespace WHERE oid >= 16384"
	" UNION ALL SELECT 'pg_authid'::regclass, oid, 'a role' FROM pg_authid WHERE oid <> 10 AND rolname !~ '^pg_'"
	" UNION ALL SELECT 'pg_largeobject_metadata'::regclass, oid, 'a large object' FROM pg_largeobject_metadata"
	" UNION ALL SELECT 0, 0, 'a replication slot' FROM pg_replication_slots WHERE slot_name !~ '^pgraft_'"
	" UNION ALL SELECT 0, 0, 'a prepared transaction' FROM pg_prepared_xacts) "
	"SELECT kind FROM objects WHERE (class, oid) NOT IN (TABLE own) LIMIT 1";

PGDLLEXPORT void pgraft_user_data_main(Datum argument);

static void
start_worker(Oid database)
{
	pgraft_short_worker_start("pgraft user data check", "pgraft_user_data_main", ObjectIdGetDatum(database), NULL);
}

/* Runs a query with at most one value.  Returns NULL if there is none. */
static char *
select_text(const char *query)
{
	if (SPI_execute(query, true, 1) != SPI_OK_SELECT)
		elog(ERROR, "could not look for user data");
	return SPI_processed == 0 ? NULL : SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1);
}

/*
 * Looks at one database, and starts the worker for the next one.  A database whose
 * removal was interrupted has the connection limit -2, and accepts no connections.
 */
void
pgraft_user_data_main(Datum argument)
{
	PgraftFailover *failover = pgraft_failover();
	Oid database = DatumGetObjectId(argument);
	char next_query[128];
	char *found;
	char *next;

	BackgroundWorkerUnblockSignals();
	/* template1 has another object id if it was created again. */
	if (database == FIRST_DATABASE)
		BackgroundWorkerInitializeConnection("template1", NULL, BGWORKER_BYPASS_ALLOWCONN);
	else
		BackgroundWorkerInitializeConnectionByOid(database, InvalidOid, BGWORKER_BYPASS_ALLOWCONN);
	/* The owner of the database can have changed the search path, and this process is a superuser. */
	pgraft_own_settings_use();
	StartTransactionCommand();
	SPI_connect();
	PushActiveSnapshot(GetTransactionSnapshot());
	found = select_text(find_user_data);
	snprintf(next_query, sizeof(next_query),
			 "SELECT oid FROM pg_database WHERE oid > %u AND datconnlimit <> -2 ORDER BY oid LIMIT 1", database);
	next = select_text(next_query);
	if (found != NULL)
	{
		ereport(LOG, (errmsg("this server has user data: %s in database \"%s\"", found,
							 select_text("SELECT current_database()"))));
		failover->user_data = PGRAFT_USER_DATA_PRESENT;
	}
	else if (next != NULL)
		start_worker((Oid) strtoul(next, NULL, 10));
	else
		failover->user_data = PGRAFT_USER_DATA_NONE;
	PopActiveSnapshot();
	SPI_finish();
	CommitTransactionCommand();
}

/*
 * Called if all WAL was replayed, but the server cannot be read.  Then a crash has ended
 * a transaction with many subtransactions, and only users have such transactions.
 */
void
pgraft_user_data_assume(void)
{
	if (pgraft_failover()->user_data != PGRAFT_USER_DATA_UNKNOWN)
		return;
	ereport(LOG, (errmsg("this server has user data: its last transactions had many subtransactions")));
	pgraft_failover()->user_data = PGRAFT_USER_DATA_PRESENT;
}

/* Starts the check, unless it is running or has finished. */
void
pgraft_user_data_check(void)
{
	static int64 retry_due = 0;
	static int64 pause = RETRY_NS;

	if (pgraft_failover()->user_data != PGRAFT_USER_DATA_UNKNOWN || pgraft_boottime() < retry_due)
		return;
	start_worker(FIRST_DATABASE);
	retry_due = pgraft_boottime() + pause;
	/* With many databases, the first check can still be running, and each check needs a free worker. */
	pause *= 2;
}
