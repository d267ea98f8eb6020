/*
 * writer.c
 *	  Background workers that write, as those of other extensions do.
 *
 * start_writer(statement, late, library) starts a worker that runs a statement.  If "late" is true,
 * the worker changes its signal handler after a first commit.  Each worker continues until
 * it is terminated.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "executor/spi.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/snapmgr.h"
#include "utils/wait_event.h"

PG_MODULE_MAGIC;

PGDLLEXPORT void writer_main(Datum late);
PG_FUNCTION_INFO_V1(start_writer);

static void
execute(const char *statement)
{
	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	SPI_connect();
	PushActiveSnapshot(GetTransactionSnapshot());
	pgstat_report_activity(STATE_RUNNING, statement);
	SPI_execute(statement, false, 0);
	SPI_finish();
	PopActiveSnapshot();
	CommitTransactionCommand();
}

void
writer_main(Datum late)
{
	BackgroundWorkerUnblockSignals();
	BackgroundWorkerInitializeConnection("postgres", NULL, 0);
	if (DatumGetBool(late))
	{
		/* The first read of a catalog page can write WAL.  A commit without a transaction id does not wait for it. */
		execute("SELECT pg_current_xact_id() LIMIT 0");
		/* This transaction writes nothing, so its commit does not wait. */
		execute("SELECT pg_current_xact_id()");
		pqsignal(SIGTERM, die);
	}
	execute(MyBgworkerEntry->bgw_extra);
	for (;;)
	{
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_EXIT_ON_PM_DEATH, -1, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

Datum
start_writer(PG_FUNCTION_ARGS)
{
	BackgroundWorker worker = {.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION,
							   .bgw_start_time = BgWorkerStart_RecoveryFinished,
							   .bgw_restart_time = BGW_NEVER_RESTART,
							   .bgw_name = "writer",
							   .bgw_type = "writer",
							   .bgw_function_name = "writer_main",
							   .bgw_main_arg = PG_GETARG_DATUM(1)};
	BackgroundWorkerHandle *handle;
	const char *library = TextDatumGetCString(PG_GETARG_DATUM(2));

	strlcpy(worker.bgw_library_name, library, sizeof(worker.bgw_library_name));
	text_to_cstring_buffer(PG_GETARG_TEXT_PP(0), worker.bgw_extra, sizeof(worker.bgw_extra));
	PG_RETURN_BOOL(RegisterDynamicBackgroundWorker(&worker, &handle));
}
