/* Checks of pgraft's settings; see guc_check.c. */
#ifndef PGRAFT_GUC_CHECK_H
#define PGRAFT_GUC_CHECK_H

#include "utils/guc.h"

extern bool pgraft_check_name(char **newval, void **extra, GucSource source);
extern bool pgraft_check_site(char **newval, void **extra, GucSource source);
extern bool pgraft_check_base_backup(char **newval, void **extra, GucSource source);
extern bool pgraft_check_replication_options(char **newval, void **extra, GucSource source);
extern bool pgraft_check_cluster_id(char **newval, void **extra, GucSource source);
extern bool pgraft_check_data_dir(char **newval, void **extra, GucSource source);
extern bool pgraft_check_failover(bool *newval, void **extra, GucSource source);

#endif /* PGRAFT_GUC_CHECK_H */
