/* Commits of logical replication workers; see subscription.c. */
#ifndef PGRAFT_SUBSCRIPTION_H
#define PGRAFT_SUBSCRIPTION_H

#include <sys/types.h>

extern void pgraft_subscription_install(void);
extern void pgraft_subscription_signaled(void);
extern bool pgraft_subscription_uses(pid_t process);

#endif /* PGRAFT_SUBSCRIPTION_H */
