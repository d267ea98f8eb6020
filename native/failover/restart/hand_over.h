/* The steps in which the primary prepares for a switchover or a shutdown; see hand_over.c. */
#ifndef PGRAFT_HAND_OVER_H
#define PGRAFT_HAND_OVER_H

extern void pgraft_hand_over_reset(void);
extern void pgraft_hand_over_round(bool wanted);
extern void pgraft_hand_over_write_record(void);
extern bool pgraft_hand_over_is_done(void);

#endif /* PGRAFT_HAND_OVER_H */
