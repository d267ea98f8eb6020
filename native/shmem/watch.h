/* Wakes sessions that wait for changes of the store or for events; see watch.c. */
#ifndef PGRAFT_WATCH_H
#define PGRAFT_WATCH_H

#include "port/atomics.h"

extern void pgraft_watchers_add(pg_atomic_uint64 *watchers);
extern void pgraft_watchers_remove(pg_atomic_uint64 *watchers);
extern void pgraft_watchers_wake(pg_atomic_uint64 *watchers);
extern void pgraft_watchers_foreach(pg_atomic_uint64 *watchers, void (*callback)(int32 procno));

extern void pgraft_watch_arm(void);
extern void pgraft_watch_wake(void);

#endif /* PGRAFT_WATCH_H */
