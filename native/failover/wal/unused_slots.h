/* Finds replication slots that hold back VACUUM; see unused_slots.c. */
#ifndef PGRAFT_UNUSED_SLOTS_H
#define PGRAFT_UNUSED_SLOTS_H

extern void pgraft_unused_slots_check(int64 unused);

#endif /* PGRAFT_UNUSED_SLOTS_H */
