/* The other servers of the cluster; see failover_funcs.c. */
#ifndef PGRAFT_FAILOVER_FUNCS_H
#define PGRAFT_FAILOVER_FUNCS_H

#include "sql/other_server.h"

/* Asks the leader.  Returns a list of PgraftOtherServer, without witnesses. */
extern List *pgraft_other_servers(void);

#endif /* PGRAFT_FAILOVER_FUNCS_H */
