/*
 * check_databases.c
 *	  SQL function that lets servers look for missing locales and libraries now.
 *
 * They also do that regularly; see DatabaseChecks.java.  The results are part of
 * their reports to the leader.
 */
#include "prelude.h"

#include "guc.h"
#include "shmem/shared.h"
#include "shmem/status.h"
#include "sql/failover_funcs.h"

/* Less than the time limit in other_server.c. */
#define PATIENCE_NS (8 * PGRAFT_NS_PER_S)
#define POLL_MS		20

/* Time for a new result to reach the leader. */
#define REPORT_NS (500 * PGRAFT_NS_PER_MS)

/* The client for other servers returns no values, so false must become an error. */
#define ON_OTHER_SERVER "SELECT WHERE 1 / pg_catalog.pgraft_check_databases(false)::integer = 0"

PG_FUNCTION_INFO_V1(pgraft_check_databases);

static bool
check_other_servers(void)
{
	bool finished = true;
	ListCell *cell;

	foreach(cell, pgraft_other_servers())
	{
		const PgraftOtherServer *server = lfirst(cell);

		/* Standbys that do not stream cannot take over anyway. */
		if (server->streams)
			finished &=
				pgraft_other_server_run(server, list_make2("SET log_min_messages = fatal", ON_OTHER_SERVER))[1].error ==
				NULL;
	}
	return finished;
}

Datum
pgraft_check_databases(PG_FUNCTION_ARGS)
{
	int64 deadline = pgraft_boottime() + PATIENCE_NS;
	PgraftDatabaseCheck *page;
	int64 request;
	bool others;

	pgraft_require_preload();
	if (!pgraft_failover_enabled || pgraft_witness)
		PG_RETURN_BOOL(true);
	page = &pgraft_failover()->database_check;
	request = (int64) pg_atomic_add_fetch_u64(&page->requests, 1);
	others = !PG_GETARG_BOOL(0) || check_other_servers();
	while (PGRAFT_READ(page->finished_requests) < request ||
		   pgraft_boottime() < PGRAFT_READ(page->changed_ns) + REPORT_NS)
	{
		if (pgraft_boottime() > deadline)
			PG_RETURN_BOOL(false);
		pgraft_wait_latch(POLL_MS);
		CHECK_FOR_INTERRUPTS();
	}
	PG_RETURN_BOOL(others);
}
