/* Reloads and planned restarts; see maintenance.c. */
#ifndef PGRAFT_MAINTENANCE_H
#define PGRAFT_MAINTENANCE_H

extern void pgraft_maintenance_start(void);
extern void pgraft_maintenance_round(void);
extern void pgraft_maintenance_reloaded(void);
extern bool pgraft_maintenance_restart_standby(bool wanted);

#endif /* PGRAFT_MAINTENANCE_H */
