/* Starts the server as a standby; see standby.c. */
#ifndef PGRAFT_STANDBY_H
#define PGRAFT_STANDBY_H

/* What a server promises while it is not a member of a cluster. */
#define PGRAFT_NO_CLUSTER 0

extern void pgraft_standby_install(void);
extern const char *pgraft_standby_own_primary(void);
extern const char *pgraft_standby_own_slot(void);
extern void pgraft_standby_start(void);
extern void pgraft_standby_follows(void);

#endif /* PGRAFT_STANDBY_H */
