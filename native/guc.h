/* Settings of pgraft; see guc.c. */
#ifndef PGRAFT_GUC_H
#define PGRAFT_GUC_H

typedef enum PgraftReadConsistency
{
	PGRAFT_READ_LINEARIZABLE,
	PGRAFT_READ_LOCAL
} PgraftReadConsistency;

typedef enum PgraftOnCrash
{
	PGRAFT_CRASH_RESTART_WORKER,
	PGRAFT_CRASH_RESTART_SERVER
} PgraftOnCrash;

extern bool pgraft_failover_enabled;
extern bool pgraft_witness;
extern bool pgraft_fence_reads;
extern int pgraft_config_version;
extern int pgraft_fence_wait_ms;
extern int pgraft_pooler_timeout_ms;
extern int pgraft_stop_wait_ms;
extern int pgraft_max_requests;
extern int pgraft_large_buffers;
extern int pgraft_command_timeout;
extern int pgraft_election_timeout;
extern int pgraft_hang_timeout;
extern int pgraft_jvm_heap;
extern int pgraft_max_store_size;
extern int pgraft_read_consistency;
extern int pgraft_on_jvm_crash;
extern char *pgraft_libjvm;
extern char *pgraft_jvm_options;
extern char *pgraft_replication_options;
extern char *pgraft_credentials_dir;
extern char *pgraft_tablespace_mapping;

extern void pgraft_define_settings(void);
extern const char *pgraft_data_directory(void);
extern struct config_generic **pgraft_all_settings(int *count);
extern struct config_generic *pgraft_setting(const char *name);

/* The part of a setting that depends on its type: bool, int or enum. */
#if PG_VERSION_NUM >= 190000
#define PGRAFT_SETTING(type, name) (&pgraft_setting(name)->_##type)
#else
#define PGRAFT_SETTING(type, name) ((struct config_##type *) pgraft_setting(name))
#endif

#endif /* PGRAFT_GUC_H */
