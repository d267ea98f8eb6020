/* The columns of pgraft.failover_status that a server supplies; see status_columns.c. */
#ifndef PGRAFT_STATUS_COLUMNS_H
#define PGRAFT_STATUS_COLUMNS_H

#include "access/xlogdefs.h"

extern void pgraft_status_columns(char *columns, TimeLineID timeline, XLogRecPtr wal_end);

#endif /* PGRAFT_STATUS_COLUMNS_H */
