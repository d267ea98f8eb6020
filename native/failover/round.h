/* Makes the server do what the engine has decided about failover; see round.c. */
#ifndef PGRAFT_ROUND_H
#define PGRAFT_ROUND_H

extern void pgraft_server_install(void);
extern bool pgraft_server_round(void);

#endif /* PGRAFT_ROUND_H */
