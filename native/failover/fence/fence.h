/* Clients are served only while this server may act as the primary; see fence.c. */
#ifndef PGRAFT_FENCE_H
#define PGRAFT_FENCE_H

extern bool pgraft_fence_analyzes;

extern bool pgraft_is_client(void);
extern bool pgraft_fence_is_open(void);
extern bool pgraft_fence_admits(void);
extern bool pgraft_fence_wait(void);
extern void pgraft_fence_pass(void);
PGRAFT_NORETURN extern void pgraft_fence_refuse(bool authenticated);
extern int64 pgraft_fence_lease_deadline(void);

#endif /* PGRAFT_FENCE_H */
