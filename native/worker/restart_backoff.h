/* Delays restarts of a worker that fails repeatedly; see restart_backoff.c. */
#ifndef PGRAFT_RESTART_BACKOFF_H
#define PGRAFT_RESTART_BACKOFF_H

extern void pgraft_backoff_install(void);
extern void pgraft_backoff_space_starts(void);
extern int pgraft_backoff_begin(void);
extern int pgraft_backoff_pause_ms(int starts);
extern void pgraft_backoff_reset(void);
extern void pgraft_backoff_interrupted(void);

#endif /* PGRAFT_RESTART_BACKOFF_H */
