/*
 * database_owner.c
 *	  Keeps the owner of a database from removing what the program pgraft needs.
 *
 * The program connects to the database postgres, and uses the extension there.  PostgreSQL
 * lets the owner close or drop this database, and drop the extension together with its schema.
 *
 * Threads: a session's only thread.  Locks: none.
 */
#include "prelude.h"

#include "catalog/objectaccess.h"
#include "catalog/pg_extension.h"
#include "commands/extension.h"
#include "tcop/utility.h"

#include "failover/fence/database_owner.h"

static ProcessUtility_hook_type next_process_utility = NULL;
static object_access_hook_type previous_object_access = NULL;

/*
 * Returns the database that a statement can make unavailable, or NULL.  Superusers are exempt
 * from a connection limit.
 */
static const char *
closed_database(Node *command)
{
	ListCell *cell;

	if (IsA(command, DropdbStmt))
		return castNode(DropdbStmt, command)->dbname;
	if (IsA(command, RenameStmt) && castNode(RenameStmt, command)->renameType == OBJECT_DATABASE)
		return castNode(RenameStmt, command)->subname;
	if (!IsA(command, AlterDatabaseStmt))
		return NULL;
	foreach(cell, castNode(AlterDatabaseStmt, command)->options)
		if (strcmp(lfirst_node(DefElem, cell)->defname, "connection_limit") != 0)
			return castNode(AlterDatabaseStmt, command)->dbname;
	return NULL;
}

static void
check_statement(PlannedStmt *statement, const char *text, bool read_only_tree, ProcessUtilityContext context,
				ParamListInfo parameters, QueryEnvironment *environment, DestReceiver *receiver,
				QueryCompletion *completion)
{
	const char *database = closed_database(statement->utilityStmt);

	if (database != NULL && strcmp(database, "postgres") == 0 && !superuser())
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("permission denied to change database \"%s\" in this way", database),
						errdetail("The commands of pgraft need this database."),
						errhint("Run the statement as a superuser.")));
	next_process_utility(statement, text, read_only_tree, context, parameters, environment, receiver, completion);
}

static void
check_drop(ObjectAccessType access, Oid class, Oid object, int part, void *argument)
{
	if (previous_object_access)
		previous_object_access(access, class, object, part, argument);
	if (access == OAT_DROP && class == ExtensionRelationId && !superuser() &&
		object == get_extension_oid("pgraft", true))
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE), errmsg("permission denied to drop extension pgraft"),
						errdetail("The commands of pgraft and the poolers need this extension."),
						errhint("Run the statement as a superuser.")));
}

/* Called while the library is preloaded. */
void
pgraft_database_owner_install(void)
{
	next_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = check_statement;
	previous_object_access = object_access_hook;
	object_access_hook = check_drop;
}
