/*
 * settings.c
 *	  Settings of PostgreSQL that failover needs.
 *
 * Each server can become the primary or a standby at any time.  So it always has
 * the settings of both.  Values that suffice remain as they are.
 *
 * Threads: the postmaster for pgraft_settings_force(), otherwise any process.
 * Locks: none.
 */
#include "prelude.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "replication/slot.h"
#include "replication/walreceiver.h"
#include "replication/walsender.h"
#include "utils/guc_tables.h"

#include "failover/settings/overrides.h"
#include "failover/settings/settings.h"
#include "guc.h"

#define FROM_PRIMARY "members receive WAL only from the elected primary"
#define BY_QUORUM	 "the cluster chooses the standbys that count for commits"

static void
force(const char *name, const char *value, const char *reason)
{
	pgraft_override(name, value, reason, NULL);
}

static bool
may_become_primary(void)
{
	return atoi(GetConfigOption("pgraft.failover_priority", false, false)) != 0;
}

/* Setting a recovery target to an empty value is an error while another one is set. */
static void
remove_recovery_target(void)
{
	static const char *const targets[] = {"recovery_target", "recovery_target_lsn", "recovery_target_name",
										  "recovery_target_time", "recovery_target_xid"};

	for (int i = 0; i < (int) lengthof(targets); i++)
		if (GetConfigOption(targets[i], false, false)[0] != '\0')
			force(targets[i], "", "only an election ends the recovery of a member");
}

#if PG_VERSION_NUM >= 170000
/*
 * Whether synchronized_standby_slots can name a slot that does not exist.  Before 17.7
 * and 18.1, all parallel queries fail then, because each parallel worker checks the name.
 */
bool
pgraft_settings_accept_missing_slots(void)
{
	int version = atoi(GetConfigOption("server_version_num", false, false));

	return version >= 170007 && version != 180000;
}
#endif

/* Called while the library is preloaded, before the size of shared memory is known. */
void
pgraft_settings_force(void)
{
	/* Processes take over the quorum when they read this setting from a file; see quorum.c. */
	if (pgraft_setting("pgraft.failover")->source != PGC_S_FILE)
		ereport(FATAL,
				(errcode(ERRCODE_CONFIG_FILE_ERROR), errmsg("pgraft.failover must be set in a configuration file"),
				 errhint("Remove it from the command line, and set it in postgresql.conf.")));
	if (wal_level < WAL_LEVEL_REPLICA)
		force("wal_level", "replica", "the standbys need this WAL");
	if (!wal_log_hints)
		force("wal_log_hints", "on", "pg_rewind needs it");
	if (!EnableHotStandby)
		force("hot_standby", "on", "each server starts as a standby, and must answer queries");
	/* While pg_rewind copies a page, the primary can write it.  Only a full page in the WAL corrects the copy. */
	force("full_page_writes", "on", "pg_rewind needs it");
	if (max_wal_senders < PGRAFT_CONNECTIONS_MIN)
		force("max_wal_senders", CppAsString2(PGRAFT_CONNECTIONS_MIN), "members and their copies need connections");
	if (max_replication_slots < PGRAFT_CONNECTIONS_MIN)
		force("max_replication_slots", CppAsString2(PGRAFT_CONNECTIONS_MIN), "each member needs a slot");
	if (max_worker_processes < PGRAFT_WORKERS_MIN)
		force("max_worker_processes", CppAsString2(PGRAFT_WORKERS_MIN), "the engine runs in a background worker");

	/* All WAL comes from the primary that was elected, and recovery never ends by itself. */
	remove_recovery_target();
	force("restore_command", "", FROM_PRIMARY "; pgraft uses the command only for backups, copies and timelines");
	force("recovery_target_timeline", "latest", FROM_PRIMARY);
	/* An election would wait for the replay; see delay.c. */
	if (may_become_primary())
		pgraft_override("recovery_min_apply_delay", "0", "this server can become the primary",
						"For a delayed standby, set pgraft.failover_priority = 0, and restart the server. "
						"Otherwise, remove the setting.");
	force("wal_receiver_create_temp_slot", "off", "each member streams through its own slot");
	/* Otherwise it would not be known why recovery has failed; see recovery.c. */
#if PG_VERSION_NUM >= 190000
	if (log_min_messages[B_STARTUP] > FATAL)
#else
	if (log_min_messages > FATAL)
#endif
		force("log_min_messages", "fatal", "pgraft reports why a recovery has failed");
	/* Commits and subscribers wait until there is a quorum; see quorum.c. */
	if (IsPostmasterEnvironment)
	{
		force("synchronous_standby_names", "ANY 1 (pgraft_none)", BY_QUORUM);
#if PG_VERSION_NUM >= 170000
		pgraft_override_declare("synchronized_standby_slots", BY_QUORUM, NULL);
		if (pgraft_settings_accept_missing_slots())
			force("synchronized_standby_slots", "pgraft_none", BY_QUORUM);
#endif
	}
	/* PostgreSQL 19: after this time, a primary ends its streams as if the standbys had all WAL; see receiver.c. */
	if (GetConfigOption("wal_sender_shutdown_timeout", true, false) != NULL)
		force("wal_sender_shutdown_timeout", "-1", "a shutdown must wait until the standbys have all WAL");
#if PG_VERSION_NUM < 160000
	force("promote_trigger_file", "", "only the cluster promotes a server");
#endif
	/* receiver.c sets these. */
	pgraft_override_declare("primary_conninfo", FROM_PRIMARY, NULL);
	pgraft_override_declare("primary_slot_name", "each member streams through its own slot", NULL);
	pgraft_settings_default();
}

/*
 * Sets defaults that the configuration files can change.  Also called at each reload,
 * because PostgreSQL then returns to its own default if a value was removed from a file.
 */
void
pgraft_settings_default(void)
{
	SetConfigOption("max_slot_wal_keep_size", "10GB", PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
#if PG_VERSION_NUM >= 170000
	/* Standbys copy the slots of subscribers; see slot_sync.c.  This needs hot_standby_feedback. */
	/* A delayed standby is never promoted, and its feedback would hold back VACUUM. */
	if (wal_level >= WAL_LEVEL_LOGICAL && !pgraft_witness && recovery_min_apply_delay == 0)
	{
		SetConfigOption("hot_standby_feedback", "on", PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
		SetConfigOption("sync_replication_slots", hot_standby_feedback ? "on" : "off", PGC_POSTMASTER,
						PGC_S_DYNAMIC_DEFAULT);
	}
#endif
}

/* Returns the last line with a setting in the files, which counts, or NULL.  A line with an error has no name. */
const ConfigVariable *
pgraft_settings_find_line(const ConfigVariable *settings, const char *name)
{
	const ConfigVariable *line = NULL;

	for (; settings != NULL; settings = settings->next)
		if (settings->name != NULL && pg_strcasecmp(settings->name, name) == 0)
			line = settings;
	return line;
}

/* Returns the value in that line, or NULL. */
const char *
pgraft_settings_find(const ConfigVariable *settings, const char *name)
{
	const ConfigVariable *line = pgraft_settings_find_line(settings, name);

	return line == NULL ? NULL : line->value;
}

/* Returns PostgreSQL's default of a setting whose value is an integer. */
int
pgraft_settings_default_number(const char *name)
{
	Assert(pgraft_setting(name)->vartype == PGC_INT);
	return PGRAFT_SETTING(int, name)->boot_val;
}
