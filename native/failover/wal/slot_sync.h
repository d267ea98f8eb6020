/* Copies of the primary's logical slots; see slot_sync.c. */
#ifndef PGRAFT_SLOT_SYNC_H
#define PGRAFT_SLOT_SYNC_H

/* Only from PostgreSQL 17 on. */
extern char *pgraft_slot_sync_prepare(void);
extern void pgraft_slot_sync_end_old(int64 promised);

#endif /* PGRAFT_SLOT_SYNC_H */
