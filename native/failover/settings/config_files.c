/*
 * config_files.c
 *	  The configuration files as PostgreSQL will read them at the next reload or start.
 *
 * Threads: the worker's main thread; any process for pgraft_config_read().  Locks: none.
 */
#include "prelude.h"

#include "utils/guc.h"

#include "failover/settings/config_files.h"
#include "failover/settings/settings.h"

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
