/*
 * config_files.c
 *	  The configuration files as PostgreSQL will read them at the next reload or start.
 *
 * Threads: the worker's main thread; any process for pgraft_config_read().  Locks: none.
 */
#include "prelude.h"

#include <sys/stat.h>

#include "utils/guc.h"
#include "utils/memutils.h"

#include "failover/settings/config_files.h"
#include "failover/settings/settings.h"
#include "shmem/shared.h"

/* Included files without settings are unknown, and a file server can have another clock. */
#define KEEP_NS (10 * PGRAFT_NS_PER_S)

static int64 kept_until_ns = 0;

/* PostgreSQL logs each missing file of include_if_exists, although it is not an error. */
static void
omit_from_log(ErrorData *message)
{
	if (message->elevel < ERROR)
		message->output_to_server = false;
}

/* Reads the configuration files.  Returns false after a syntax error. */
bool
pgraft_config_read(ConfigVariable **settings)
{
	ConfigVariable *last = NULL;
	emit_log_hook_type log_hook = emit_log_hook;
	bool parsed;

	*settings = NULL;
	emit_log_hook = omit_from_log;
	parsed = ParseConfigFile(ConfigFileName, true, NULL, 0, 0, DEBUG5, settings, &last) &&
			 ParseConfigFile(PG_AUTOCONF_FILENAME, false, NULL, 0, 0, DEBUG5, settings, &last);
	emit_log_hook = log_hook;
	return parsed;
}

/* The times of files can be a moment behind the clock. */
static bool
has_changed(const char *path, time_t since)
{
	struct stat status;

	return stat(path, &status) != 0 || status.st_ctime >= since - 1;
}

/* Whether a file with one of these settings has changed, or its directory, which can be included as a whole. */
static bool
have_changed(const ConfigVariable *settings, time_t since)
{
	const char *last = "";

	for (const ConfigVariable *setting = settings; setting != NULL; setting = setting->next)
	{
		char directory[MAXPGPATH];

		if (strcmp(setting->filename, last) == 0)
			continue;
		last = setting->filename;
		strlcpy(directory, last, sizeof(directory));
		get_parent_directory(directory);
		if (has_changed(last, since) || has_changed(directory, since))
			return true;
	}
	return has_changed(ConfigFileName, since) || has_changed(PG_AUTOCONF_FILENAME, since);
}

/*
 * As pgraft_config_read(), for checks that run each second.  Reads the files only if they have changed, after a
 * reload, or with "at_once".  The settings are valid until the next call.
 */
bool
pgraft_config_current(ConfigVariable **settings, bool at_once)
{
	static MemoryContext context = NULL;
	static ConfigVariable *kept;
	static time_t read_at;

	if (at_once || pgraft_boottime() >= kept_until_ns || have_changed(kept, read_at))
	{
		MemoryContext caller;

		if (context == NULL)
			context = AllocSetContextCreate(TopMemoryContext, "pgraft configuration", ALLOCSET_SMALL_SIZES);
		kept_until_ns = 0;
		MemoryContextReset(context);
		read_at = time(NULL);
		caller = MemoryContextSwitchTo(context);
		if (pgraft_config_read(&kept))
			kept_until_ns = pgraft_boottime() + KEEP_NS;
		MemoryContextSwitchTo(caller);
	}
	*settings = kept;
	return kept_until_ns != 0;
}

/* Called for each reload.  PgReloadTime would not show one that has failed. */
void
pgraft_config_reloaded(void)
{
	kept_until_ns = 0;
}

/*
 * Returns restore_command as the configuration files have it, or an empty string.
 * PostgreSQL must not use it, but it shows which timelines the archive has.
 */
const char *
pgraft_config_restore_command(void)
{
	ConfigVariable *settings;
	const char *command = pgraft_config_read(&settings) ? pgraft_settings_find(settings, "restore_command") : NULL;

	return command == NULL ? "" : command;
}
