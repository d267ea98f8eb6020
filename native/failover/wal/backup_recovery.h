/* A temporary server that recovers a base backup; see backup_recovery.c. */
#ifndef PGRAFT_BACKUP_RECOVERY_H
#define PGRAFT_BACKUP_RECOVERY_H

extern bool pgraft_backup_recovery_install(void);

#endif /* PGRAFT_BACKUP_RECOVERY_H */
