/* All settings of this server, for the engine; see setting_list.c. */
#ifndef PGRAFT_SETTING_LIST_H
#define PGRAFT_SETTING_LIST_H

/* The settings of the cluster, in the data directory.  postgresql.conf includes this file. */
#define PGRAFT_CLUSTER_FILE "pgraft.cluster.conf"

extern char *pgraft_setting_list(void);
extern bool pgraft_setting_list_needs_restart(void);

#endif /* PGRAFT_SETTING_LIST_H */
