/*
 * create_tablespace.c
 *	  CREATE TABLESPACE fails while a standby lacks the directory.
 *
 * Otherwise, recovery on that standby would fail.  Before the primary creates the
 * tablespace, it sends the same statement to each standby that follows it.  The standby
 * checks its own directory, and then refuses the statement as usual.
 *
 * Members on the same machine, or with the same network storage, would write to the same
 * files.  So the primary creates a file in its directory meanwhile.  A standby that sees
 * this file refuses the directory.
 *
 * A member that does not follow the primary causes only a warning.  Its directory is
 * needed when it returns.
 */
#include "prelude.h"

#include <sys/stat.h>
#include <unistd.h>

#include "access/xact.h"
#include "common/relpath.h"
#include "storage/fd.h"
#include "tcop/utility.h"
#include "utils/builtins.h"

#include "failover/wal/tablespace.h"
#include "shmem/status.h"
#include "sql/create_tablespace.h"
#include "sql/failover_funcs.h"

/* The rest of the name is the id of the node. */
#define MARK "pgraft_node_"

static ProcessUtility_hook_type previous_process_utility = NULL;

/* ---------- on a standby ---------- */

static int32
own_node(void)
{
	PgraftStatusCopy status;

	return pgraft_status_read(&status) ? status.page.node_id : 0;
}

/* Whether another member has its mark in a directory. */
static bool
is_shared(const char *directory)
{
	DIR *entries = AllocateDir(directory);
	struct dirent *entry;
	bool found = false;

	while ((entry = ReadDir(entries, directory)) != NULL)
		if (strncmp(entry->d_name, MARK, strlen(MARK)) == 0 && atoi(entry->d_name + strlen(MARK)) != own_node())
			found = true;
	FreeDir(entries);
	return found;
}

/* Fails if this standby could not replay the statement. */
static void
check_directory(const char *location)
{
	char *directory = pgraft_tablespace_map(location);
	char *used = psprintf("%s/%s", directory, TABLESPACE_VERSION_DIRECTORY);
	struct stat status;

	if (stat(directory, &status) != 0)
		ereport(ERROR, (errcode_for_file_access(), errmsg("could not open directory \"%s\": %m", directory)));
	if (!S_ISDIR(status.st_mode))
		ereport(ERROR, (errcode(ERRCODE_WRONG_OBJECT_TYPE), errmsg("\"%s\" is not a directory", directory)));
	if (status.st_uid != geteuid())
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("directory \"%s\" does not belong to the user of the server", directory)));
	if (is_shared(directory))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_IN_USE),
						errmsg("directory \"%s\" is also the directory of the primary", directory)));
	if (access(used, F_OK) == 0)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_IN_USE), errmsg("directory \"%s\" already in use as a tablespace", used)));
}

/* ---------- on the primary ---------- */

/* Returns the error that the standby reports, or NULL. */
static char *
ask(const PgraftOtherServer *server, char *statement)
{
	PgraftStatementResult *result = pgraft_other_server_run(server, list_make1(statement));

	/* This is the error of a standby that has the directory. */
	if (result->sqlstate == ERRCODE_READ_ONLY_SQL_TRANSACTION)
		return NULL;
	return result->error != NULL ? result->error : "it is not a standby";
}

static void
check_standbys(const char *location)
{
	/* The server may have become the primary. */
	char *statement =
		psprintf("SET TRANSACTION READ ONLY; CREATE TABLESPACE pgraft_check LOCATION %s", quote_literal_cstr(location));
	ListCell *cell;

	foreach(cell, pgraft_other_servers())
	{
		PgraftOtherServer *server = lfirst(cell);
		char *error;

		if (!server->streams)
		{
			ereport(WARNING,
					(errmsg("could not check directory \"%s\" on server \"%s\", which does not follow the primary",
							location, server->name),
					 errhint("Create the directory there before that server starts.")));
			continue;
		}
		error = ask(server, statement);
		if (error != NULL)
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("standby \"%s\" cannot create a tablespace in directory \"%s\"", server->name, location),
					 errdetail("The standby reports: %s", error),
					 errhint("Each member needs an empty directory of its own that belongs to the user of the server. "
							 "If the paths differ, set pgraft.tablespace_mapping.")));
	}
}

/* Without the directory on this server, the statement fails anyway. */
static void
check_members(const char *location)
{
	char *mapped = pgraft_tablespace_map(location);
	char *mark = psprintf("%s/%s%d", location, MARK, own_node());
	int file;

	if (strcmp(mapped, location) != 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						errmsg("directory \"%s\" belongs to another member", location),
						errdetail("According to pgraft.tablespace_mapping, this server uses \"%s\".", mapped)));
	file = OpenTransientFile(mark, O_CREAT | O_WRONLY);
	if (file < 0)
		return;
	CloseTransientFile(file);
	PG_TRY();
	{
		check_standbys(location);
	}
	PG_FINALLY();
	{
		(void) unlink(mark);
	}
	PG_END_TRY();
}

static void
process_utility(PlannedStmt *statement, const char *text, bool read_only_tree, ProcessUtilityContext context,
				ParamListInfo parameters, QueryEnvironment *environment, DestReceiver *receiver,
				QueryCompletion *completion)
{
	ProcessUtility_hook_type next = previous_process_utility ? previous_process_utility : standard_ProcessUtility;

	if (IsA(statement->utilityStmt, CreateTableSpaceStmt))
	{
		char *location = pstrdup(((CreateTableSpaceStmt *) statement->utilityStmt)->location);

		canonicalize_path(location);
		/* PostgreSQL refuses other users and other locations. */
		if (is_absolute_path(location) && (superuser() || has_rolreplication(GetUserId())))
		{
			if (XactReadOnly)
			{
				check_directory(location);
				PreventCommandIfReadOnly("CREATE TABLESPACE");
			}
			else if (superuser())
				check_members(location);
		}
	}
	next(statement, text, read_only_tree, context, parameters, environment, receiver, completion);
}

/* Called while the library is preloaded. */
void
pgraft_create_tablespace_install(void)
{
	previous_process_utility = ProcessUtility_hook;
	ProcessUtility_hook = process_utility;
}
