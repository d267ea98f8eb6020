/* Files of prepared transactions at the start of recovery; see two_phase.c. */
#ifndef PGRAFT_TWO_PHASE_H
#define PGRAFT_TWO_PHASE_H

extern void pgraft_two_phase_remove_future(void);

#endif /* PGRAFT_TWO_PHASE_H */
