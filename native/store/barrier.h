/* Waits until this node has applied everything that the leader had applied; see barrier.c. */
#ifndef PGRAFT_BARRIER_H
#define PGRAFT_BARRIER_H

extern int64 pgraft_barrier(void);

#endif /* PGRAFT_BARRIER_H */
