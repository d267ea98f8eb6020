/*
 * short_worker.c
 *	  Background workers that use a database for a moment, because the engine cannot run SQL.
 *
 * Threads: the main thread of the process that starts them.  Locks: BackgroundWorkerLock for that.
 */
#include "prelude.h"

#include "tcop/tcopprot.h"
#include "utils/timeout.h"

#include "failover/background/short_worker.h"

/* Returns false if all of max_worker_processes are in use.  "handle" can be NULL. */
bool
pgraft_short_worker_start(const char *name, const char *function, Datum argument, BackgroundWorkerHandle **handle)
{
	BackgroundWorker worker = {.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION,
							   .bgw_start_time = BgWorkerStart_ConsistentState,
							   .bgw_restart_time = BGW_NEVER_RESTART,
							   .bgw_library_name = "pgraft",
							   .bgw_main_arg = argument};

	strlcpy(worker.bgw_name, name, sizeof(worker.bgw_name));
	strlcpy(worker.bgw_type, name, sizeof(worker.bgw_type));
	strlcpy(worker.bgw_function_name, function, sizeof(worker.bgw_function_name));
	return RegisterDynamicBackgroundWorker(&worker, handle);
}

static void
end_process(void)
{
	InterruptPending = true;
	ProcDiePending = true;
	SetLatch(MyLatch);
}

/* Called first in the new process.  Limits its lifetime. */
void
pgraft_short_worker_begin(void)
{
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	enable_timeout_after(RegisterTimeout(USER_TIMEOUT, end_process), PGRAFT_SHORT_WORKER_MS);
}
