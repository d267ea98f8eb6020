/*
 * overrides.c
 *	  Settings for which pgraft uses another value than the operator's.
 *
 * Each one is recorded with its reason, which pgraft_overridden_settings() shows.
 *
 * Threads: the postmaster records them during the start, and all processes inherit
 * them.  Locks: none.
 */
#include "prelude.h"

#include "nodes/pg_list.h"
#include "utils/builtins.h"
#include "utils/guc_tables.h"
#include "utils/memutils.h"

#include "failover/settings/overrides.h"
#include "guc.h"

static List *overrides = NIL;

/* Returns NULL if pgraft does not override a setting. */
PgraftOverride *
pgraft_override_find(const char *name)
{
	ListCell *cell;

	foreach(cell, overrides)
		if (strcmp(((PgraftOverride *) lfirst(cell))->name, name) == 0)
			return lfirst(cell);
	return NULL;
}

/* Records a setting that the caller is going to set.  The texts must be constants. */
void
pgraft_override_declare(const char *name, const char *reason, const char *hint)
{
	PgraftOverride *override = pgraft_override_find(name);

	if (override == NULL)
	{
		MemoryContext before = MemoryContextSwitchTo(TopMemoryContext);

		override = palloc0(sizeof(PgraftOverride));
		override->name = name;
		override->needs_restart = pgraft_setting(name)->context == PGC_POSTMASTER;
		if (pgraft_setting(name)->source == PGC_S_ARGV)
			override->argument = pstrdup(GetConfigOption(name, false, false));
		overrides = lappend(overrides, override);
		MemoryContextSwitchTo(before);
	}
	override->reason = reason;
	override->hint = hint;
}

/*
 * Sets a value that the configuration files cannot change.
 *
 * If a file has another value for a setting that needs a restart, PostgreSQL reports this
 * at each reload.  So the setting is marked as reloadable, and PostgreSQL ignores the file.
 */
void
pgraft_override(const char *name, const char *value, const char *reason, const char *hint)
{
	struct config_generic *setting = pgraft_setting(name);

	pgraft_override_declare(name, reason, hint);
	SetConfigOption(name, value, PGC_POSTMASTER, PGC_S_OVERRIDE);
	if (setting->context == PGC_POSTMASTER)
		setting->context = PGC_SIGHUP;
}

/* Returns the recorded settings one by one, and NULL after the last. */
const PgraftOverride *
pgraft_override_at(int number)
{
	return number < list_length(overrides) ? list_nth(overrides, number) : NULL;
}

/* Returns the value of any setting on the command line, which takes precedence over the files, or NULL. */
const char *
pgraft_override_argument(const char *name)
{
	const PgraftOverride *override = pgraft_override_find(name);

	if (override != NULL)
		return override->argument;
	return pgraft_setting(name)->source == PGC_S_ARGV ? pstrdup(GetConfigOption(name, false, false)) : NULL;
}

/* Returns 0 if the configured value is in use, 1 if it is higher, and -1 otherwise. */
int
pgraft_override_compare(const char *name, const char *configured)
{
	const char *used = GetConfigOption(name, false, false);
	int number;
	bool enabled;

	if (pgraft_setting(name)->vartype == PGC_INT && parse_int(configured, &number, pgraft_setting(name)->flags, NULL))
		return (number > atoi(used)) - (number < atoi(used));
	if (pgraft_setting(name)->vartype == PGC_BOOL && parse_bool(configured, &enabled))
		configured = enabled ? "on" : "off";
	if (pg_strcasecmp(configured, used) == 0)
		return 0;
	return strcmp(name, "wal_level") == 0 && pg_strcasecmp(configured, "logical") == 0 ? 1 : -1;
}
