/* The logical slots of subscribers; see logical_slots.c. */
#ifndef PGRAFT_LOGICAL_SLOTS_H
#define PGRAFT_LOGICAL_SLOTS_H

extern void pgraft_logical_slots_invalidate(void);
extern void pgraft_logical_slots_report(void);

#endif /* PGRAFT_LOGICAL_SLOTS_H */
