/* Makes the server do what the engine has decided about failover; see server.c. */
#ifndef PGRAFT_SERVER_H
#define PGRAFT_SERVER_H

extern void pgraft_server_install(void);
extern bool pgraft_server_round(void);

#endif /* PGRAFT_SERVER_H */
