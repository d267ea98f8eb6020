/* Background workers that use a database for a moment; see short_worker.c. */
#ifndef PGRAFT_SHORT_WORKER_H
#define PGRAFT_SHORT_WORKER_H

#include "postmaster/bgworker.h"

/* DROP DATABASE waits 5 seconds for other sessions.  This also limits how long replay can wait for the snapshot. */
#define PGRAFT_SHORT_WORKER_MS 4000

extern bool pgraft_short_worker_start(const char *name, const char *function, Datum argument,
									  BackgroundWorkerHandle **handle);
extern void pgraft_short_worker_begin(void);

#endif /* PGRAFT_SHORT_WORKER_H */
