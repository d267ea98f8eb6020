/*
 * engine_settings.c
 *	  The settings that the engine receives, as lines "name=value".
 *
 * These are all settings of pgraft, without the prefix, and some properties of the
 * server.  Times are in milliseconds, sizes in bytes.
 *
 * Threads: the worker's main thread.  Locks: none.
 */
#include "prelude.h"

#include "access/xlog.h"
#include "postmaster/postmaster.h"
#include "utils/guc_tables.h"

#include "failover/settings/config_files.h"
#include "failover/settings/setting_list.h"
#include "failover/restart/start_check.h"
#include "guc.h"
#include "worker/engine_settings.h"

#define PREFIX "pgraft."

static List *
add_text(List *lines, const char *setting, const char *value)
{
	return lappend(lines, psprintf("%s=%s", setting, value));
}

static List *
add_number(List *lines, const char *setting, int64 value)
{
	return lappend(lines, psprintf("%s=%lld", setting, (long long) value));
}

/* Milliseconds or bytes in the unit of a setting. */
static int64
unit_of(const struct config_generic *setting)
{
	switch (setting->flags & GUC_UNIT)
	{
		case GUC_UNIT_S:
			return 1000;
		case GUC_UNIT_KB:
			return 1024;
		case GUC_UNIT_MB:
			return 1024 * 1024;
		default:
			return 1;
	}
}

static List *
add_setting(List *lines, const struct config_generic *setting)
{
	const char *name = setting->name + strlen(PREFIX);
	const char *value = GetConfigOption(setting->name, false, false);

	return setting->vartype == PGC_INT ? add_number(lines, name, strtoll(value, NULL, 10) * unit_of(setting)) :
										 add_text(lines, name, value);
}

/* Returns a file of PostgreSQL's TLS settings, or an empty string if it is not used. */
static const char *
tls_file(const char *name)
{
	return strcmp(GetConfigOption("ssl", false, false), "on") == 0 ? GetConfigOption(name, false, false) : "";
}

/* Returns the lines in the current memory context. */
List *
pgraft_engine_settings(void)
{
	List *lines = NIL;
	char programs[MAXPGPATH];
	int count;
	struct config_generic **settings = pgraft_all_settings(&count);

	for (int i = 0; i < count; i++)
		if (strncmp(settings[i]->name, PREFIX, strlen(PREFIX)) == 0)
			lines = add_setting(lines, settings[i]);
	/* The last line with a name counts. */
	lines = add_text(lines, "data_dir", pgraft_data_directory());
	lines = add_text(lines, "pgdata", DataDir);
	strlcpy(programs, my_exec_path, sizeof(programs));
	get_parent_directory(programs);
	lines = add_text(lines, "server_programs", programs);
	lines = add_number(lines, "server_port", PostPortNumber);
	lines = add_number(lines, "server_kept_wal", (int64) max_slot_wal_keep_size_mb * 1024 * 1024);
	lines = add_text(lines, "server_certificate", tls_file("ssl_cert_file"));
	lines = add_text(lines, "server_authorities", tls_file("ssl_ca_file"));
	lines = add_text(lines, "server_crl_file", tls_file("ssl_crl_file"));
	lines = add_text(lines, "server_crl_dir", tls_file("ssl_crl_dir"));
	lines = add_text(lines, "server_archives", XLogArchivingActive() ? "on" : "off");
	lines = add_text(lines, "restore_command",
					 pgraft_failover_enabled && XLogArchivingActive() ? pgraft_config_restore_command() : "");
	if (pgraft_failover_enabled)
	{
		lines = add_text(lines, "server_settings", pgraft_setting_list());
		lines = add_text(lines, "server_trial", pgraft_start_check_command());
	}

	/* Maximum number of processes that use LMDB's reader table. */
	return add_number(lines, "max_processes", MaxBackends + NUM_AUXILIARY_PROCS);
}
