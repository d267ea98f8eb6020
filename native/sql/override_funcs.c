/*
 * override_funcs.c
 *	  SQL function that shows where pgraft uses another value than the operator has set.
 *
 * It compares the command line and the configuration files with the values in use.
 * failover/settings/overrides.c has the settings that differ in all processes.  This file adds
 * those that differ only in some transactions or connections.
 */
#include "prelude.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xlog.h"
#include "catalog/pg_db_role_setting.h"
#include "catalog/pg_subscription.h"
#include "catalog/pg_type.h"
#include "funcapi.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/guc_tables.h"
#include "utils/rel.h"

#include "failover/settings/config_files.h"
#include "failover/settings/overrides.h"
#include "failover/settings/settings.h"
#include "failover/wal/slots.h"
#include "guc.h"
#include "shmem/status.h"
#include "sql/rows.h"

PG_FUNCTION_INFO_V1(pgraft_overridden_settings);

static void
emit(FunctionCallInfo fcinfo, const char *name, const char *configured, const char *used, const char *reason,
	 const char *hint)
{
	PgraftRow row = {.columns = 0};

	pgraft_row_add_text(&row, name, true);
	pgraft_row_add_text(&row, configured, true);
	pgraft_row_add_text(&row, used, true);
	pgraft_row_add_text(&row, reason, true);
	pgraft_row_add_text(&row, hint, hint != NULL);
	pgraft_row_emit(fcinfo, &row);
}

static const char *
configured_value(const ConfigVariable *settings, const char *name)
{
	const char *argument = pgraft_override_argument(name);

	return argument != NULL ? argument : pgraft_settings_find(settings, name);
}

static void
emit_override(FunctionCallInfo fcinfo, const PgraftOverride *override, const char *configured)
{
	const char *name = override->name;
	const char *used = GetConfigOptionByName(name, NULL, false);
	int order = pgraft_override_compare(name, configured);

	if (order == 0)
		return;
	/* The WAL receiver gets these from the engine; see receiver.c. */
	if (strcmp(name, "primary_conninfo") == 0 || strcmp(name, "primary_slot_name") == 0)
	{
		if (configured[0] == '\0')
			return;
		used = "(set by the cluster)";
		if (strstr(configured, "password") != NULL || strchr(configured, '@') != NULL)
			configured = "(hidden, because it can contain a password)";
	}
	if (order > 0 && override->needs_restart)
		emit(fcinfo, name, configured, used, "this server was not restarted since the change", "Restart it.");
	else
		emit(fcinfo, name, configured, used, override->reason, override->hint);
}

static bool
is_below_on(const char *level)
{
	bool enabled;

	return pg_strcasecmp(level, "local") == 0 || pg_strcasecmp(level, "remote_write") == 0 ||
		   (parse_bool(level, &enabled) && !enabled);
}

static bool
is_serializable(const char *level)
{
	return pg_strcasecmp(level, "serializable") == 0;
}

/* Returns a value of ALTER ROLE or ALTER DATABASE that matches, or NULL. */
static const char *
find_in_catalog(const char *name, bool (*matches)(const char *))
{
	Relation catalog = table_open(DbRoleSettingRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	const char *prefix = psprintf("%s=", name);
	const char *found = NULL;
	HeapTuple tuple;

	while (found == NULL && HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		bool missing;
		Datum array = heap_getattr(tuple, Anum_pg_db_role_setting_setconfig, RelationGetDescr(catalog), &missing);
		Datum *items;
		bool *nulls;
		int count = 0;

		if (!missing)
			deconstruct_array(DatumGetArrayTypeP(array), TEXTOID, -1, false, TYPALIGN_INT, &items, &nulls, &count);
		for (int i = 0; i < count; i++)
		{
			const char *item = nulls[i] ? "" : TextDatumGetCString(items[i]);

			if (pg_strncasecmp(item, prefix, strlen(prefix)) == 0 && matches(item + strlen(prefix)))
				found = item + strlen(prefix);
		}
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

/* For a setting that roles and databases can have, too. */
static void
emit_default(FunctionCallInfo fcinfo, const ConfigVariable *settings, const char *name,
			 bool (*is_overridden)(const char *), const char *used, const char *reason)
{
	const char *configured = configured_value(settings, name);

	if (configured != NULL && is_overridden(configured))
		emit(fcinfo, name, configured, used, reason, NULL);
	else if ((configured = find_in_catalog(name, is_overridden)) != NULL)
		emit(fcinfo, name, psprintf("%s (of a role or a database)", configured), used, reason, NULL);
}

/* See subscription.c. */
static void
emit_subscriptions(FunctionCallInfo fcinfo)
{
	Relation catalog = table_open(SubscriptionRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	HeapTuple tuple;

	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		bool missing;
		Datum level = heap_getattr(tuple, Anum_pg_subscription_subsynccommit, RelationGetDescr(catalog), &missing);

		if (!missing && is_below_on(TextDatumGetCString(level)))
		{
			emit(fcinfo, "synchronous_commit", psprintf("%s (of a subscription)", TextDatumGetCString(level)), "on",
				 "a failover could otherwise lose changes that the publisher no longer has", NULL);
			break;
		}
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
}

/* The engine limits the interval.  Before it has started, there are no heartbeats. */
static void
emit_heartbeat(FunctionCallInfo fcinfo)
{
	static const char *const name = "pgraft.heartbeat_interval";
	int limit = (int) PGRAFT_READ(pgraft_status()->heartbeat_limit_ms);

	if (limit > 0 && pgraft_setting(name)->source != PGC_S_DEFAULT && atoi(GetConfigOption(name, false, false)) > limit)
		emit(fcinfo, name, GetConfigOptionByName(name, NULL, false), psprintf("%dms", limit),
			 "a single late heartbeat would otherwise end the lease or start an election", NULL);
}

Datum
pgraft_overridden_settings(PG_FUNCTION_ARGS)
{
	ConfigVariable *settings;
	const PgraftOverride *override;
	const char *configured;
	int timeout;

	pgraft_require_preload();
	InitMaterializedSRF(fcinfo, 0);
	emit_heartbeat(fcinfo);
	if (!pgraft_failover_enabled)
		return (Datum) 0;
	if (!pgraft_config_read(&settings))
		ereport(ERROR, (errcode(ERRCODE_CONFIG_FILE_ERROR), errmsg("the configuration files contain errors"),
						errhint("The view pg_file_settings shows the errors.")));
	for (int i = 0; (override = pgraft_override_at(i)) != NULL; i++)
	{
		configured = configured_value(settings, override->name);
		/* A default is of interest only if the operator can do something. */
		if (configured == NULL && override->hint != NULL && override->needs_restart)
			configured = psprintf("%d", pgraft_settings_default_number(override->name));
		if (configured != NULL)
			emit_override(fcinfo, override, configured);
	}

	/* See commit.c, isolation.c and slots.c. */
	emit_default(fcinfo, settings, "synchronous_commit", is_below_on, "on",
				 "a failover could otherwise lose acknowledged commits");
	emit_subscriptions(fcinfo);
	if (RecoveryInProgress())
		emit_default(fcinfo, settings, "default_transaction_isolation", is_serializable, "repeatable read",
					 "a standby would otherwise refuse all queries");
	configured = configured_value(settings, "wal_sender_timeout");
	if (configured != NULL && parse_int(configured, &timeout, GUC_UNIT_MS, NULL) &&
		(timeout == 0 || timeout > SENDER_TIMEOUT_MS))
		emit(fcinfo, "wal_sender_timeout", configured, SENDER_TIMEOUT " (for members)",
			 "a shutdown waits for each standby, also for one that does not respond", NULL);
	return (Datum) 0;
}
