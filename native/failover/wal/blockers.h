/* Ends the sessions that block replay during a change of the primary; see blockers.c. */
#ifndef PGRAFT_BLOCKERS_H
#define PGRAFT_BLOCKERS_H

#include "access/xlogdefs.h"

extern bool pgraft_blockers_may_delay(void);
extern void pgraft_blockers_end(void);
extern void pgraft_blockers_forget(void);
extern void pgraft_blockers_watch(XLogRecPtr replayed);
extern void pgraft_blockers_admit(void);
extern int pgraft_blockers_remaining(void);

#endif /* PGRAFT_BLOCKERS_H */
