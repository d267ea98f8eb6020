/* Directories of tablespaces on a standby; see tablespace.c. */
#ifndef PGRAFT_TABLESPACE_H
#define PGRAFT_TABLESPACE_H

#include "utils/guc.h"

extern bool pgraft_tablespace_check_mapping(char **newval, void **extra, GucSource source);
extern char *pgraft_tablespace_map(const char *location);
extern void pgraft_tablespace_install(const char *folder);

#endif /* PGRAFT_TABLESPACE_H */
