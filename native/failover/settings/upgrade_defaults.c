/*
 * upgrade_defaults.c
 *	  Defaults that a major upgrade has changed; see NewDefaults.java.
 *
 * Both releases use the same configuration files, so these cannot contain a setting that
 * only the new release has.  The file of this module belongs to the data instead.  Every
 * other source of a setting takes precedence.
 *
 * Threads: the postmaster, while it preloads the library.  Locks: none.
 */
#include "prelude.h"

#include "storage/fd.h"
#include "utils/guc.h"

#include "failover/settings/upgrade_defaults.h"

#define DEFAULTS_FILE "pgraft.defaults"

void
pgraft_upgrade_defaults_use(void)
{
	FILE *file = AllocateFile(DEFAULTS_FILE, "r");
	ConfigVariable *first = NULL;
	ConfigVariable *last = NULL;

	if (file == NULL)
	{
		if (errno != ENOENT)
			ereport(ERROR, (errcode_for_file_access(), errmsg("could not open file \"%s\": %m", DEFAULTS_FILE)));
		return;
	}
	(void) ParseConfigFp(file, DEFAULTS_FILE, 0, ERROR, &first, &last);
	FreeFile(file);
	/* Another release can lack a setting, for example in the trial start before a rollback. */
	for (const ConfigVariable *setting = first; setting != NULL; setting = setting->next)
		if (GetConfigOption(setting->name, true, false) != NULL)
			SetConfigOption(setting->name, setting->value, PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
	FreeConfigVariables(first);
}
