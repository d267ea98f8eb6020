/* Settings that a standby needs at least as high as the primary; see limits.c. */
#ifndef PGRAFT_LIMITS_H
#define PGRAFT_LIMITS_H

extern void pgraft_limits_raise(void);
extern bool pgraft_limits_suffice(void);
extern void pgraft_limits_announce(int64 unused);
extern void pgraft_limits_end_of_recovery(void);
extern void pgraft_limits_see_failure(const ErrorData *message);

#endif /* PGRAFT_LIMITS_H */
