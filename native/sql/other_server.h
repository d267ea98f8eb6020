/* Runs statements on another server of the cluster; see other_server.c. */
#ifndef PGRAFT_OTHER_SERVER_H
#define PGRAFT_OTHER_SERVER_H

#include "nodes/pg_list.h"
#include "replication/walreceiver.h"

typedef struct PgraftOtherServer
{
	char *name;
	const char *host;
	const char *port;
	char *conninfo; /* NULL: its address is not known */
	bool streams;	/* whether it follows the primary */
} PgraftOtherServer;

typedef struct PgraftStatementResult
{
	int sqlstate; /* 0 if there is none */
	char *error;  /* NULL: success */
} PgraftStatementResult;

extern WalReceiverConn *pgraft_other_server_connect(const PgraftOtherServer *server, bool logical, char **error);
extern PgraftStatementResult *pgraft_other_server_run(const PgraftOtherServer *server, List *statements);

#endif /* PGRAFT_OTHER_SERVER_H */
