/*
 * other_server.c
 *	  Runs statements on another server of the cluster, as the user in
 *	  pgraft.replication_options.
 */
#include "prelude.h"

#include "utils/timeout.h"

#include "sql/other_server.h"

/* For all statements together. */
#define TIMEOUT_MS 10000

static volatile sig_atomic_t timed_out = false;

static void
handle_timeout(void)
{
	timed_out = true;
	InterruptPending = true;
	QueryCancelPending = true;
	SetLatch(MyLatch);
}

static TimeoutId
timeout(void)
{
	static TimeoutId registered = MAX_TIMEOUTS;

	if (registered == MAX_TIMEOUTS)
		registered = RegisterTimeout(USER_TIMEOUT, handle_timeout);
	return registered;
}

/* Connects as standbys do, or to a database with "logical".  Returns NULL and sets *error if that fails. */
WalReceiverConn *
pgraft_other_server_connect(const PgraftOtherServer *server, bool logical, char **error)
{
#if PG_VERSION_NUM >= 170000
	return walrcv_connect(server->conninfo, true, logical, false, "pgraft check", error);
#elif PG_VERSION_NUM >= 160000
	return walrcv_connect(server->conninfo, logical, false, "pgraft check", error);
#else
	return walrcv_connect(server->conninfo, logical, "pgraft check", error);
#endif
}

static void
run(const PgraftOtherServer *server, List *statements, PgraftStatementResult *results)
{
	WalReceiverConn *volatile connection = NULL;

	timed_out = false;
	enable_timeout_after(timeout(), TIMEOUT_MS);
	PG_TRY();
	{
		char *failure = NULL;

		connection = pgraft_other_server_connect(server, true, &failure);
		for (int i = 0; i < list_length(statements); i++)
		{
			WalRcvExecResult *result;

			if (connection == NULL)
			{
				results[i].error = failure;
				continue;
			}
			result = walrcv_exec(connection, list_nth(statements, i), 0, NULL);
			results[i].sqlstate = result->sqlstate;
			results[i].error = result->err != NULL ? pstrdup(result->err) : NULL;
			walrcv_clear_result(result);
			/* Further statements would fail in the same way. */
			if (results[i].sqlstate == ERRCODE_INSUFFICIENT_PRIVILEGE)
				break;
		}
	}
	PG_FINALLY();
	{
		disable_timeout(timeout(), false);
		if (connection != NULL)
			walrcv_disconnect(connection);
	}
	PG_END_TRY();
}

/*
 * Runs the statements one after the other, until a privilege is missing, and returns a
 * result for each.  If the server does not respond in time, that is the error of the
 * others.
 */
PgraftStatementResult *
pgraft_other_server_run(const PgraftOtherServer *server, List *statements)
{
	MemoryContext context = CurrentMemoryContext;
	PgraftStatementResult *results = palloc0(sizeof(PgraftStatementResult) * list_length(statements));

	for (int i = 0; i < list_length(statements); i++)
		results[i].error = "it does not respond";
	PG_TRY();
	{
		run(server, statements, results);
	}
	PG_CATCH();
	{
		if (!timed_out)
			PG_RE_THROW();
		MemoryContextSwitchTo(context);
		FlushErrorState();
	}
	PG_END_TRY();
	return results;
}
