/*
 * database.c
 *	  The database to which other members connect.
 *
 * This is "postgres", unless it was dropped.  Sessions in template1 would prevent
 * CREATE DATABASE.  org.pgraft.database.datadir.SourceServer uses the same rule.
 *
 * Threads: sessions, and the slot sync worker.  Locks: that of pg_database.
 */
#include "prelude.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_database.h"

#include "failover/wal/database.h"

static bool
find_database(NameData *name)
{
	Relation databases = table_open(DatabaseRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(databases, InvalidOid, false, NULL, 0, NULL);
	Oid found = InvalidOid;
	HeapTuple tuple;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_database database = (Form_pg_database) GETSTRUCT(tuple);
		bool usual = strcmp(NameStr(database->datname), "postgres") == 0;

		if (!database->datallowconn || (database->datistemplate && !usual))
			continue;
		if (usual || !OidIsValid(found) || database->oid < found)
		{
			found = database->oid;
			*name = database->datname;
		}
		if (usual)
			break;
	}
	systable_endscan(scan);
	table_close(databases, AccessShareLock);
	return OidIsValid(found);
}

/* Returns the parameter for a connection string, or NULL if there are only templates. */
char *
pgraft_database_parameter(void)
{
	StringInfoData parameter;
	NameData name;

	if (!find_database(&name))
		return NULL;
	initStringInfo(&parameter);
	appendStringInfoString(&parameter, "dbname='");
	for (const char *c = NameStr(name); *c != '\0'; c++)
	{
		if (*c == '\'' || *c == '\\')
			appendStringInfoChar(&parameter, '\\');
		appendStringInfoChar(&parameter, *c);
	}
	appendStringInfoChar(&parameter, '\'');
	return parameter.data;
}
