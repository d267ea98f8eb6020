/* A shutdown without a checkpoint; see quick_shutdown.c. */
#ifndef PGRAFT_QUICK_SHUTDOWN_H
#define PGRAFT_QUICK_SHUTDOWN_H

extern bool pgraft_quick_shutdown_is_needed(void);
extern void pgraft_quick_shutdown(void);
extern void pgraft_flush_new_record(void);

#endif /* PGRAFT_QUICK_SHUTDOWN_H */
