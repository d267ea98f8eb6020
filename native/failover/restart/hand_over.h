/* Prepares the primary for a switchover; see hand_over.c. */
#ifndef PGRAFT_HAND_OVER_H
#define PGRAFT_HAND_OVER_H

extern void pgraft_hand_over(bool may_close);
extern bool pgraft_hand_over_is_done(void);
extern void pgraft_hand_over_cancel(void);
extern void pgraft_hand_over_write_record(void);

#endif /* PGRAFT_HAND_OVER_H */
