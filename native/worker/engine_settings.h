/* The settings that the engine receives; see engine_settings.c. */
#ifndef PGRAFT_ENGINE_SETTINGS_H
#define PGRAFT_ENGINE_SETTINGS_H

#include "nodes/pg_list.h"

extern List *pgraft_engine_settings(void);

#endif /* PGRAFT_ENGINE_SETTINGS_H */
