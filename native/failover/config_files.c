/*
 * config_files.c
 *	  The configuration files as PostgreSQL will read them at the next reload or start.
 *
 * Threads: the worker's main thread; any process for pgraft_config_read().  Locks: none.
 */
#include "prelude.h"

#include "utils/guc.h"

#include "failover/config_files.h"
#include "failover/guard.h"
#include "failover/settings.h"
#include "failover/start_check.h"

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

/*
 * Checks the configuration files for the next reload or start.  After a syntax error or
 * an unknown name, PostgreSQL ignores all settings, and a new primary could not change
 * its quorum; see quorum.c.  "error" is set only for PGRAFT_PROBLEM_PREVENTS_START.
 */
PgraftServerProblem
pgraft_config_check(const char **error)
{
	ConfigVariable *settings;

	if (!pgraft_config_read(&settings))
		return PGRAFT_PROBLEM_INVALID_FILES;
	for (ConfigVariable *setting = settings; setting != NULL; setting = setting->next)
		if (strchr(setting->name, '.') == NULL && GetConfigOptionFlags(setting->name, true) == 0 &&
			GetConfigOption(setting->name, true, false) == NULL)
			return PGRAFT_PROBLEM_INVALID_FILES;
	if (!pgraft_guard_accepts(settings))
		return PGRAFT_PROBLEM_NO_FAILOVER;
	*error = pgraft_start_check(settings);
	return *error == NULL ? PGRAFT_PROBLEM_NONE : PGRAFT_PROBLEM_PREVENTS_START;
}
