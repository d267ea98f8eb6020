/* Requests without a running engine; see orphaned_requests.c. */
#ifndef PGRAFT_ORPHANED_REQUESTS_H
#define PGRAFT_ORPHANED_REQUESTS_H

extern void pgraft_requests_fail_orphaned(void);
extern void pgraft_requests_reject(const char *reason);
extern void pgraft_requests_wake_all(void);

#endif /* PGRAFT_ORPHANED_REQUESTS_H */
