/* Changes the data directory before the server reads it; see offline.c. */
#ifndef PGRAFT_OFFLINE_H
#define PGRAFT_OFFLINE_H

extern bool pgraft_offline_run(void);
extern bool pgraft_offline_was_standby(void);
extern void pgraft_offline_promoted(void);

#endif /* PGRAFT_OFFLINE_H */
