/* Settings of PostgreSQL that failover needs; see settings.c. */
#ifndef PGRAFT_SETTINGS_H
#define PGRAFT_SETTINGS_H

#include "utils/guc.h"

/* Enough for the members, copies of the primary, and some connections of users. */
#define PGRAFT_CONNECTIONS_MIN 20

/* Enough for the four workers of pgraft, and the launcher of logical replication. */
#define PGRAFT_WORKERS_MIN 5

#if PG_VERSION_NUM >= 170000
extern bool pgraft_settings_accept_missing_slots(void);
#endif
extern const ConfigVariable *pgraft_settings_find_line(const ConfigVariable *settings, const char *name);
extern const char *pgraft_settings_find(const ConfigVariable *settings, const char *name);
extern void pgraft_settings_force(void);
extern void pgraft_settings_default(void);
extern int pgraft_settings_default_number(const char *name);

#endif /* PGRAFT_SETTINGS_H */
