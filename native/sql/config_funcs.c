/*
 * config_funcs.c
 *	  SQL functions that show and change the configuration of the cluster.
 *
 * The engine does the work (org.pgraft.database.config).  It knows no roles, so this file
 * checks the privileges, and hides values.
 */
#include "prelude.h"

#include "catalog/pg_authid.h"
#include "common/string.h"
#include "funcapi.h"
#include "libpq/pqformat.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/jsonb.h"

#include "shmem/request.h"
#include "shmem/text.h"
#include "sql/arguments.h"
#include "sql/named_rows.h"

PG_FUNCTION_INFO_V1(pgraft_config_set);
PG_FUNCTION_INFO_V1(pgraft_config_set_many);
PG_FUNCTION_INFO_V1(pgraft_config_reset);
PG_FUNCTION_INFO_V1(pgraft_config_revert);
PG_FUNCTION_INFO_V1(pgraft_config);
PG_FUNCTION_INFO_V1(pgraft_config_history);

#define NO_VERSION	(-1)
#define CHANGES_MAX 1000

/* ---------- changes ---------- */

static void
put_text(StringInfo request, const char *text)
{
	pgraft_wire_put_bytes(request, pgraft_utf8(text, (int) strlen(text), "setting"));
}

/*
 * Settings can run programs, so a grant on the function is not enough.  Like ALTER SYSTEM, a
 * change works in a read-only transaction.  Otherwise default_transaction_read_only would stay.
 */
static StringInfo
begin_change(int64 base, int64 expected, uint32 changes)
{
	StringInfo request = palloc(sizeof(StringInfoData));

	if (!superuser())
		ereport(ERROR, (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
						errmsg("must be superuser to change the configuration of the cluster")));

	if (changes > CHANGES_MAX)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("cannot change more than %d settings at once", CHANGES_MAX)));

	pgraft_wire_begin(request, PGRAFT_OP_CONFIG_CHANGE);
	put_text(request, GetUserNameFromId(GetSessionUserId(), false));
	pq_sendint64(request, base);
	pq_sendint64(request, expected);
	pq_sendint16(request, (uint16) changes);
	return request;
}

/* NULL removes the setting. */
static void
add_change(StringInfo request, const char *name, const char *value)
{
	/* Only a session can check these, because they name objects in the catalog. */
	static const char *const in_catalog[] = {"default_table_access_method", "default_tablespace",
											 "default_text_search_config"};

	for (int i = 0; i < (int) lengthof(in_catalog); i++)
		if (value != NULL && pg_strcasecmp(name, in_catalog[i]) == 0)
			(void) set_config_option(name, value, PGC_SUSET, PGC_S_SESSION, GUC_ACTION_SET, false, ERROR, false);
	put_text(request, name);
	pq_sendbyte(request, value != NULL);
	put_text(request, value != NULL ? value : "");
}

/* The first row has the version, and the others have messages. */
static Datum
send_change(StringInfo request)
{
	List *rows = pgraft_call_rows(request, PGRAFT_CALL_WRITE | PGRAFT_CALL_LARGE, false);

	for (int i = 1; i < list_length(rows); i++)
	{
		const List *row = list_nth(rows, i);
		const char *warning = pgraft_column(row, "warning", NULL);

		/* The statement can contain secrets, and the log has the warnings. */
		ereport(warning != NULL ? WARNING : NOTICE, (errmsg_internal("%s", pgraft_column(row, "notice", warning)),
													 errhint("%s", pgraft_column(row, "hint", "")), errhidestmt(true)));
	}
	PG_RETURN_INT64(pg_strtoint64(pgraft_column(linitial(rows), "version", "")));
}

static char *
text_argument(FunctionCallInfo fcinfo, int number, const char *name)
{
	pgraft_not_null(fcinfo, number, name);
	return text_to_cstring(PG_GETARG_TEXT_PP(number));
}

Datum
pgraft_config_set(PG_FUNCTION_ARGS)
{
	StringInfo request = begin_change(NO_VERSION, NO_VERSION, 1);
	char *name = text_argument(fcinfo, 0, "name");

	add_change(request, name, text_argument(fcinfo, 1, "value"));
	return send_change(request);
}

Datum
pgraft_config_reset(PG_FUNCTION_ARGS)
{
	StringInfo request = begin_change(NO_VERSION, NO_VERSION, 1);

	add_change(request, text_argument(fcinfo, 0, "name"), NULL);
	return send_change(request);
}

Datum
pgraft_config_revert(PG_FUNCTION_ARGS)
{
	return send_change(begin_change(pgraft_position_argument(fcinfo, 0, "version", NULL), NO_VERSION, 0));
}

PGRAFT_NORETURN static void
refuse_json(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("settings must be a JSON object with scalar values"),
			 errhint("For example, {\"work_mem\": \"64MB\", \"jit\": null} sets work_mem and resets jit.")));
}

static const char *
scalar_text(const JsonbValue *value)
{
	switch (value->type)
	{
		case jbvNull:
			return NULL;
		case jbvString:
			return pnstrdup(value->val.string.val, value->val.string.len);
		case jbvNumeric:
			return numeric_normalize(value->val.numeric);
		case jbvBool:
			return value->val.boolean ? "on" : "off";
		default:
			refuse_json();
	}
}

/* pgraft_config_set(jsonb) in SQL. */
Datum
pgraft_config_set_many(PG_FUNCTION_ARGS)
{
	int64 expected = PG_ARGISNULL(1) ? NO_VERSION : pgraft_position_argument(fcinfo, 1, "if_version", NULL);
	Jsonb *settings;
	JsonbIterator *iterator;
	JsonbValue name;
	JsonbValue value;
	StringInfo request;

	pgraft_not_null(fcinfo, 0, "settings");
	settings = PG_GETARG_JSONB_P(0);
	iterator = JsonbIteratorInit(&settings->root);
	if (JsonbIteratorNext(&iterator, &value, true) != WJB_BEGIN_OBJECT)
		refuse_json();
	request = begin_change(NO_VERSION, expected, JB_ROOT_COUNT(settings));
	while (JsonbIteratorNext(&iterator, &name, true) == WJB_KEY)
	{
		(void) JsonbIteratorNext(&iterator, &value, true);
		add_change(request, scalar_text(&name), scalar_text(&value));
	}
	return send_change(request);
}

/* ---------- views ---------- */

/*
 * As in pg_settings and pg_hba_file_rules.  If no library has defined a setting in this
 * session, it is not known whether the value is a secret.
 */
static bool
may_see(const char *name)
{
	if (strcmp(name, "pg_hba.conf") == 0 || strcmp(name, "pg_ident.conf") == 0)
		return false;
	if (has_privs_of_role(GetUserId(), ROLE_PG_READ_ALL_SETTINGS))
		return true;
	return GetConfigOption(name, true, false) != NULL &&
		   (GetConfigOptionFlags(name, true) & (GUC_SUPERUSER_ONLY | GUC_NO_SHOW_ALL)) == 0;
}

/* Returns a row as a role may see it that is no superuser.  An error can quote any value. */
static List *
hide_values(const List *row)
{
	bool visible = may_see(pgraft_column(row, "name", ""));
	List *shown = NIL;

	for (int i = 0; i < list_length(row); i += 2)
	{
		const char *column = list_nth(row, i);
		bool hidden = strcmp(column, "error") == 0 || (!visible && pg_str_endswith(column, "value"));

		shown = pgraft_column_add(shown, column, hidden ? "<insufficient privilege>" : list_nth(row, i + 1));
	}
	return shown;
}

static Datum
show(FunctionCallInfo fcinfo, PgraftOp op)
{
	List *rows;
	ListCell *cell;

	InitMaterializedSRF(fcinfo, 0);
	rows = pgraft_ask_rows(op, 0);
	if (!superuser())
		foreach(cell, rows)
			lfirst(cell) = hide_values(lfirst(cell));
	pgraft_named_rows_emit(fcinfo, rows);
	return (Datum) 0;
}

Datum
pgraft_config(PG_FUNCTION_ARGS)
{
	return show(fcinfo, PGRAFT_OP_CONFIG_STATUS);
}

Datum
pgraft_config_history(PG_FUNCTION_ARGS)
{
	return show(fcinfo, PGRAFT_OP_CONFIG_HISTORY);
}
