/* Disk space that only the engine uses; see disk_reserve.c. */
#ifndef PGRAFT_DISK_RESERVE_H
#define PGRAFT_DISK_RESERVE_H

extern void pgraft_disk_reserve_keep(void);
extern bool pgraft_disk_reserve_release(void);

#endif /* PGRAFT_DISK_RESERVE_H */
