/*
 * unlogged.c
 *	  Warns of unlogged tables before an upgrade.
 *
 * pg_upgrade keeps their rows.  But the new server starts as a standby, which empties
 * them.  pg_upgrade prints the warnings of its connections, also with --check while the
 * server runs.  These connections have no application name.  So pgraft recognizes them
 * by the query that lists the tables of each database.
 *
 * Threads: a session's only thread.  Locks: that of pg_class.
 */
#include "prelude.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_class.h"
#include "commands/dbcommands.h"
#include "executor/executor.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "failover/unlogged.h"

#define UPGRADE_QUERY "WITH regular_heap "
#define NAMES_MAX	  100

static ExecutorEnd_hook_type previous_executor_end = NULL;

/* Any role can name a table, and the text appears in the terminal of an operator. */
static char *
printable(char *text)
{
	for (char *c = text; *c != '\0'; c++)
		if ((unsigned char) *c < ' ' || *c == '\x7f')
			*c = '?';
	return text;
}

static void
warn(void)
{
	Relation relations = table_open(RelationRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(relations, InvalidOid, false, NULL, 0, NULL);
	StringInfoData names;
	HeapTuple tuple;
	int count = 0;

	initStringInfo(&names);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_class table = (Form_pg_class) GETSTRUCT(tuple);

		if (table->relkind == RELKIND_RELATION && table->relpersistence == RELPERSISTENCE_UNLOGGED &&
			count++ < NAMES_MAX)
			appendStringInfo(
				&names, "%s%s", count == 1 ? "" : ", ",
				quote_qualified_identifier(get_namespace_name(table->relnamespace), NameStr(table->relname)));
	}
	systable_endscan(scan);
	table_close(relations, AccessShareLock);
	if (count > NAMES_MAX)
		appendStringInfo(&names, " and %d more", count - NAMES_MAX);
	if (count > 0)
		ereport(WARNING,
				(errmsg("unlogged tables of database \"%s\" will be empty after the upgrade: %s",
						printable(get_database_name(MyDatabaseId)), printable(names.data)),
				 errdetail("With pgraft.failover, each start of a server empties them."),
				 errhint("To keep the rows, run ALTER TABLE ... SET LOGGED before you stop the old servers.")));
}

static void
executor_end(QueryDesc *query)
{
	bool upgrade = query->sourceText != NULL && strncmp(query->sourceText, UPGRADE_QUERY, strlen(UPGRADE_QUERY)) == 0;

	if (previous_executor_end)
		previous_executor_end(query);
	else
		standard_ExecutorEnd(query);
	if (upgrade && superuser())
		warn();
}

/* Called while the library is preloaded. */
void
pgraft_unlogged_install(void)
{
	previous_executor_end = ExecutorEnd_hook;
	ExecutorEnd_hook = executor_end;
}
