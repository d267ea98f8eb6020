/*
 * start_fault.c
 *	  A library for shared_preload_libraries that passes a trial start, but can ruin the real one.
 *
 * Files in the data directory select the fault.
 */
#include "postgres.h"

#include <signal.h>
#include <unistd.h>

#include "fmgr.h"

PG_MODULE_MAGIC;

extern PGDLLEXPORT void _PG_init(void);

void
_PG_init(void)
{
	if (getenv("PGRAFT_TRIAL_START") != NULL)
	{
		while (access("trial_hangs", F_OK) == 0)
			pg_usleep(20000);
		return;
	}
	if (access("start_fails", F_OK) == 0)
		ereport(FATAL, (errmsg("the device is missing")));
	if (access("start_crashes", F_OK) == 0)
		(void) raise(SIGKILL);
}
