/* Describes the server to the engine; see report.c. */
#ifndef PGRAFT_REPORT_H
#define PGRAFT_REPORT_H

#include "shmem/shared.h"

extern PgraftServerProblem pgraft_find_problem(bool standby, bool restarting);
extern void pgraft_report(PgraftFailover *failover, bool standby, bool complete);

#endif /* PGRAFT_REPORT_H */
