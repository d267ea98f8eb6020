/*
 * guc_check.c
 *	  Checks of pgraft's settings that PostgreSQL does not do itself.
 *
 * Threads: the main thread of any process.  Locks: none.
 */
#include "prelude.h"

#include "access/xact.h"

#include "failover/fence/quorum.h"
#include "failover/settings/settings.h"
#include "failover/wal/slots.h"
#include "guc.h"
#include "guc_check.h"

/* With the address and the name, the options must fit into PgraftFailover.upstream. */
#define REPLICATION_OPTIONS_MAX 1000

/*
 * Runs in every process when it reads the settings, also if no value has changed.
 * The file can already contain the values for the next start.  So two settings call
 * this, because one of them can be missing there.
 *
 * The view pg_file_settings also reads the files.  In a parallel query, no setting can
 * change.
 */
static void
take_over_settings(GucSource source)
{
	if (!pgraft_failover_enabled || source != PGC_S_FILE || IsInParallelMode())
		return;
	pgraft_settings_default();
	pgraft_slots_check_sender();
	pgraft_quorum_apply();
}

/* Names are used in lists that are separated by commas and equals signs. */
bool
pgraft_check_name(char **newval, void **extra, GucSource source)
{
	if (strpbrk(*newval, ",= \t\n") != NULL || strlen(*newval) > 63)
	{
		GUC_check_errdetail(
			"The name must have at most 63 bytes and must not contain whitespace, commas or equals signs.");
		return false;
	}
	take_over_settings(source);
	return true;
}

bool
pgraft_check_site(char **newval, void **extra, GucSource source)
{
	size_t length = strlen(*newval);

	if (length == 0 || length >= NAMEDATALEN || strspn(*newval, "abcdefghijklmnopqrstuvwxyz0123456789_-") != length)
	{
		GUC_check_errdetail("The name must have 1 to 63 lower-case letters, digits, underscores or hyphens.");
		return false;
	}
	return true;
}

bool
pgraft_check_replication_options(char **newval, void **extra, GucSource source)
{
	if (strlen(*newval) > REPLICATION_OPTIONS_MAX)
	{
		GUC_check_errdetail("The connection parameters must have at most %d bytes.", REPLICATION_OPTIONS_MAX);
		return false;
	}
	return true;
}

bool
pgraft_check_cluster_id(char **newval, void **extra, GucSource source)
{
	if ((*newval)[0] == '\0' || strlen(*newval) > 127)
	{
		GUC_check_errdetail("The cluster id must be between 1 and 127 bytes long.");
		return false;
	}
	return true;
}

bool
pgraft_check_data_dir(char **newval, void **extra, GucSource source)
{
	if ((*newval)[0] == '\0')
		return true;
	if (!is_absolute_path(*newval) || strlen(*newval) >= MAXPGPATH - 128)
	{
		GUC_check_errdetail("The directory must be an absolute path shorter than %d bytes.", MAXPGPATH - 128);
		return false;
	}
	canonicalize_path(*newval);
	if (DataDir != NULL && path_is_prefix_of_path(DataDir, *newval))
	{
		GUC_check_errdetail(
			"The directory must not be inside the data directory, because base backups and pg_rewind would copy it.");
		GUC_check_errhint("Use a directory outside the data directory.");
		return false;
	}
	return true;
}

bool
pgraft_check_failover(bool *newval, void **extra, GucSource source)
{
	take_over_settings(source);
	return true;
}

bool
pgraft_check_base_backup(char **newval, void **extra, GucSource source)
{
	if (**newval == '\0' || is_absolute_path(*newval) || strcmp(*newval, "pgbackrest") == 0)
		return true;
	GUC_check_errdetail("The value must be an absolute path, or \"pgbackrest\".");
	return false;
}
