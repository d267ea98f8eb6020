/*
 * short_worker.c
 *	  Background workers that run for a moment, such as those for queries and checkpoints.
 *
 * Threads: the main thread of the process that starts them.  Locks: BackgroundWorkerLock for that.
 */
#include "prelude.h"

#include "failover/background/short_worker.h"

/* Returns false if all of max_worker_processes are in use. */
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
