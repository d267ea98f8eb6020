/*
 * setting_list.c
 *	  Lists all settings of this server for the engine, which has no SQL connection.
 *
 * org.pgraft.database.config.ServerSetting reads the list.  It contains values that
 * PostgreSQL hides from most roles; sql/config_funcs.c hides them, too.
 *
 * Never change the format: in a trial start, the installed library writes the
 * list for a running engine of another version.
 *
 * Threads: the worker's main thread, or a trial start.  Locks: none.
 */
#include "prelude.h"

#include "common/string.h"
#include "lib/stringinfo.h"
#include "utils/guc_tables.h"

#include "failover/settings/config_files.h"
#include "failover/settings/overrides.h"
#include "failover/settings/setting_list.h"
#include "failover/settings/settings.h"
#include "guc.h"

#define END_OF_FIELD '\x1f'

static bool needs_restart = false;

static void
add_field(StringInfo list, const char *text)
{
	for (; text != NULL && *text != '\0'; text++)
		appendStringInfoChar(list, *text == END_OF_FIELD ? '?' : *text);
	appendStringInfoChar(list, END_OF_FIELD);
}

/* SHOW adds the unit.  But it needs the catalog for hidden settings, and a client for those of TCP. */
static const char *
value_of(const struct config_generic *setting)
{
	if ((setting->flags & GUC_UNIT) != 0 && (setting->flags & GUC_SUPERUSER_ONLY) == 0 &&
		strncmp(setting->name, "tcp_", strlen("tcp_")) != 0)
		return GetConfigOptionByName(setting->name, NULL, false);
	return GetConfigOption(setting->name, false, false);
}

static const char *
source_of(const ConfigVariable *line)
{
	if (line == NULL)
		return "default";
	if (pg_str_endswith(line->filename, PGRAFT_CLUSTER_FILE))
		return "cluster";
	return pg_str_endswith(line->filename, PG_AUTOCONF_FILENAME) ? "ALTER SYSTEM" : "file";
}

static void
add_setting(StringInfo list, const struct config_generic *setting, const ConfigVariable *line)
{
	const char *name = setting->name;
	const PgraftOverride *override = pgraft_override_find(name);
	const char *value = value_of(setting);
	const char *source = source_of(line);

	/* PostgreSQL keeps the flag if a line is added and removed again. */
	bool pending =
		(setting->status & GUC_PENDING_RESTART) != 0 && (line != NULL || setting->reset_source == PGC_S_FILE);

	if (override != NULL ? override->argument != NULL : setting->source == PGC_S_ARGV)
	{
		source = "command line";
		pending = false;
	}
	else if (strcmp(name, "restore_command") == 0)
		value = line == NULL ? "" : line->value; /* pgraft uses it instead of PostgreSQL */
	else if (override != NULL)
	{
		/* Only the limits have a hint.  A restart can lower them. */
		bool limit = override->needs_restart && override->hint != NULL;
		int order = line != NULL ? pgraft_override_compare(name, line->value) : limit ? -1 : 0;

		pending = override->needs_restart && (order > 0 || (order < 0 && limit));
		if (order != 0 && !pending)
			source = "pgraft";
	}
	needs_restart |= pending;

	add_field(list, name);
	add_field(list, value);
	add_field(list, source);
	add_field(list, line == NULL ? "" : line->value);
	if ((setting->flags & GUC_CUSTOM_PLACEHOLDER) != 0)
		add_field(list, "UNDEFINED");
	else if (setting->context == PGC_POSTMASTER || (override != NULL && override->needs_restart))
		add_field(list, pending ? "PENDING" : "START");
	else
		add_field(list, "RELOAD");
}

/* Returns the list in the current memory context. */
char *
pgraft_setting_list(void)
{
	StringInfoData list;
	ConfigVariable *lines;
	int count;
	struct config_generic **settings = pgraft_all_settings(&count);

	initStringInfo(&list);
	(void) pgraft_config_read(&lines);
	needs_restart = false;
	for (int i = 0; i < count; i++)
	{
		/* A reload changes these only for new processes.  This one must see their values. */
		if (settings[i]->context == PGC_BACKEND || settings[i]->context == PGC_SU_BACKEND)
			settings[i]->context = PGC_SIGHUP;
		if (settings[i]->context != PGC_INTERNAL || strcmp(settings[i]->name, "shared_memory_size") == 0)
			add_setting(&list, settings[i], pgraft_settings_find_line(lines, settings[i]->name));
	}
	return list.data;
}

/* Whether a setting in the last list waits for a restart. */
bool
pgraft_setting_list_needs_restart(void)
{
	return needs_restart;
}
