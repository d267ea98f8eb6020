/* Standbys with recovery_min_apply_delay; see delay.c. */
#ifndef PGRAFT_DELAY_H
#define PGRAFT_DELAY_H

extern bool pgraft_delay_is_used(void);
extern void pgraft_delay_report(void);
extern bool pgraft_delay_needs_restart(void);
extern void pgraft_delay_start(void);

#endif /* PGRAFT_DELAY_H */
