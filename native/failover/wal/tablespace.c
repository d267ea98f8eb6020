/*
 * tablespace.c
 *	  A standby can have its tablespaces in other directories than the primary.
 *
 * The WAL contains the location of a new tablespace on the primary.  The library
 * replaces it before PostgreSQL replays the record, according to
 * pgraft.tablespace_mapping.  org.pgraft.database.datadir.TablespaceMapping does the
 * same for copies of the primary.
 *
 * Threads: the startup process, and sessions for pgraft_tablespace_map().
 * Locks: none.
 */
#include "prelude.h"

#include <unistd.h>

#include "access/xlog_internal.h"
#include "access/xlogreader.h"
#include "commands/tablespace.h"
#include "storage/fd.h"

#include "failover/wal/tablespace.h"
#include "guc.h"
#include "failover/settings/work_directory.h"

static void (*original_redo)(XLogReaderState *record);
static const char *own_folder = NULL;

/*
 * Reads the next "/old=/new" from a list that is separated by commas.  Returns false
 * at the end, and sets "valid" to whether the entry is correct.
 */
static bool
next_entry(const char **list, char *from, char *to, bool *valid)
{
	const char *start = *list + strspn(*list, " ");
	int length = (int) strcspn(start, ",");
	const char *separator = memchr(start, '=', length);
	int end = length;

	if (*start == '\0')
		return false;
	while (end > 0 && start[end - 1] == ' ')
		end--;
	*list = start + length + (start[length] == ',' ? 1 : 0);
	*valid = separator != NULL && *start == '/' && separator[1] == '/' && end < MAXPGPATH;
	if (*valid)
	{
		strlcpy(from, start, separator - start + 1);
		strlcpy(to, separator + 1, start + end - separator);
		canonicalize_path(from);
		canonicalize_path(to);
	}
	return true;
}

bool
pgraft_tablespace_check_mapping(char **newval, void **extra, GucSource source)
{
	const char *list = *newval;
	char from[MAXPGPATH];
	char to[MAXPGPATH];
	bool valid;

	while (next_entry(&list, from, to, &valid))
		if (!valid)
		{
			GUC_check_errdetail("The format is \"/old=/new, ...\", with absolute paths.");
			return false;
		}
	return true;
}

/* Returns the directory of this server for a tablespace that has this location on the primary. */
char *
pgraft_tablespace_map(const char *location)
{
	const char *list = pgraft_tablespace_mapping;
	char from[MAXPGPATH];
	char to[MAXPGPATH];
	bool valid;

	while (next_entry(&list, from, to, &valid))
	{
		size_t length = strlen(from);

		if (valid && strncmp(location, from, length) == 0 && (location[length] == '/' || location[length] == '\0'))
			return psprintf("%s%s", to, location + length);
	}
	return pstrdup(location);
}

/* A temporary server must not use the files of the running one; see org.pgraft.database.datadir.Tablespaces. */
static char *
own_directory(char *location)
{
	if (own_folder == NULL)
		return location;

	/* Recovery reports a directory that is missing. */
	location = psprintf("%s/" PGRAFT_WORK_DIRECTORY, location);
	(void) MakePGDirectory(location);
	location = psprintf("%s/%s", location, own_folder);
	(void) MakePGDirectory(location);
	return location;
}

/*
 * Returns the directory for a tablespace that recovery creates.  It may have created it
 * before, also under another mapping.
 */
static char *
find_location(Oid tablespace, const char *location)
{
	char link[64];
	char target[MAXPGPATH];
	ssize_t length;

	snprintf(link, sizeof(link), "pg_tblspc/%u", tablespace);
	length = readlink(link, target, sizeof(target) - 1);
	if (length <= 0)
		return own_directory(pgraft_tablespace_map(location));
	target[length] = '\0';
	return pstrdup(target);
}

static void
redo(XLogReaderState *record)
{
	xl_tblspc_create_rec *original = (xl_tblspc_create_rec *) XLogRecGetData(record);
	uint32 length = XLogRecGetDataLen(record);
	xl_tblspc_create_rec *changed;
	char *location;

	if ((XLogRecGetInfo(record) & ~XLR_INFO_MASK) != XLOG_TBLSPC_CREATE || original->ts_path[0] != '/')
	{
		original_redo(record);
		return;
	}
	location = find_location(original->ts_id, original->ts_path);
	changed = palloc(offsetof(xl_tblspc_create_rec, ts_path) + strlen(location) + 1);
	changed->ts_id = original->ts_id;
	strcpy(changed->ts_path, location);
	record->record->main_data = (char *) changed;
	record->record->main_data_len = (uint32) (offsetof(xl_tblspc_create_rec, ts_path) + strlen(location) + 1);
	original_redo(record);
	record->record->main_data = (char *) original;
	record->record->main_data_len = length;
	pfree(changed);
	pfree(location);
}

/* Called while the library is preloaded.  "folder" is NULL, except for a temporary server. */
void
pgraft_tablespace_install(const char *folder)
{
	own_folder = folder;
	original_redo = RmgrTable[RM_TBLSPC_ID].rm_redo;
	RmgrTable[RM_TBLSPC_ID].rm_redo = redo;
}
