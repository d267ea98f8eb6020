/* The configuration files as PostgreSQL will read them at the next reload or start; see config_files.c. */
#ifndef PGRAFT_CONFIG_FILES_H
#define PGRAFT_CONFIG_FILES_H

#include "utils/guc.h"

extern bool pgraft_config_read(ConfigVariable **settings);
extern bool pgraft_config_current(ConfigVariable **settings, bool at_once);
extern void pgraft_config_reloaded(void);
extern const char *pgraft_config_restore_command(void);

#endif /* PGRAFT_CONFIG_FILES_H */
