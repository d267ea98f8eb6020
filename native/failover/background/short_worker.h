/* Background workers that run for a moment; see short_worker.c. */
#ifndef PGRAFT_SHORT_WORKER_H
#define PGRAFT_SHORT_WORKER_H

#include "postmaster/bgworker.h"

extern bool pgraft_short_worker_start(const char *name, const char *function, Datum argument,
									  BackgroundWorkerHandle **handle);

#endif /* PGRAFT_SHORT_WORKER_H */
