/*
 * kv_grant_funcs.c
 *	  SQL functions for grants on keys.
 *
 * Grants are changed through the Raft log, like keys.  They are read from this
 * node's store.
 */
#include "prelude.h"

#include <ctype.h>

#include "funcapi.h"
#include "libpq/pqformat.h"
#include "utils/acl.h"
#include "utils/builtins.h"

#include "shmem/text.h"
#include "sql/rows.h"
#include "sql/single_value.h"
#include "store/acl.h"

PG_FUNCTION_INFO_V1(pgraft_kv_grant);
PG_FUNCTION_INFO_V1(pgraft_kv_revoke);
PG_FUNCTION_INFO_V1(pgraft_kv_enforce_grants);
PG_FUNCTION_INFO_V1(pgraft_kv_grants);
PG_FUNCTION_INFO_V1(pgraft_kv_grants_enforced);
PG_FUNCTION_INFO_V1(pgraft_kv_has_privilege);

/* Parses a comma-separated list of "read" and "write". */
static uint32
rights_argument(FunctionCallInfo fcinfo, int number, const char *name)
{
	char *list;
	char *word;
	uint32 rights = 0;

	pgraft_not_null(fcinfo, number, name);
	list = text_to_cstring(PG_GETARG_TEXT_PP(number));
	while ((word = strsep(&list, ",")) != NULL)
	{
		char *end;

		while (isspace((unsigned char) *word))
			word++;
		end = word + strlen(word);
		while (end > word && isspace((unsigned char) end[-1]))
			*--end = '\0';
		if (pg_strcasecmp(word, "read") == 0)
			rights |= PGRAFT_RIGHT_READ;
		else if (pg_strcasecmp(word, "write") == 0)
			rights |= PGRAFT_RIGHT_WRITE;
		else
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("unrecognized right on keys: \"%s\"", word),
					 errhint("Use \"read\", \"write\" or \"read, write\".")));
	}
	return rights;
}

static char *
role_argument(FunctionCallInfo fcinfo, int number)
{
	pgraft_not_null(fcinfo, number, "role");
	return NameStr(*PG_GETARG_NAME(number));
}

/* Grants or revokes rights; returns false if that changes nothing. */
static bool
change_grant(FunctionCallInfo fcinfo, PgraftOp op, const char *function)
{
	StringInfoData request;
	PgraftBytes role;
	PgraftBytes prefix;
	uint32 rights;

	role.data = role_argument(fcinfo, 0);
	role.len = (int) strlen(role.data);
	prefix = pgraft_prefix_argument(fcinfo, 1, PGRAFT_TEXT);
	rights = rights_argument(fcinfo, 2, "privileges");

	/* Rights can also be revoked from a role that no longer exists. */
	if (op == PGRAFT_OP_KEY_GRANT && !pgraft_is_public(role.data))
		(void) get_role_oid(role.data, false);
	pgraft_prevent_write(function);

	pgraft_wire_begin(&request, op);
	pgraft_wire_put_bytes(&request, role);
	pgraft_wire_put_bytes(&request, prefix);
	pq_sendbyte(&request, (uint8) rights);
	return pgraft_call_bool(&request, PGRAFT_CALL_WRITE);
}

Datum
pgraft_kv_grant(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(change_grant(fcinfo, PGRAFT_OP_KEY_GRANT, "pgraft_kv_grant()"));
}

Datum
pgraft_kv_revoke(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(change_grant(fcinfo, PGRAFT_OP_KEY_REVOKE, "pgraft_kv_revoke()"));
}

Datum
pgraft_kv_enforce_grants(PG_FUNCTION_ARGS)
{
	StringInfoData request;

	pgraft_not_null(fcinfo, 0, "enforce");
	pgraft_prevent_write("pgraft_kv_enforce_grants()");
	pgraft_wire_begin(&request, PGRAFT_OP_KEY_ENFORCE);
	pq_sendbyte(&request, PG_GETARG_BOOL(0));
	PG_RETURN_BOOL(pgraft_call_bool(&request, PGRAFT_CALL_WRITE));
}

Datum
pgraft_kv_grants(PG_FUNCTION_ARGS)
{
	PgraftRow row = {.columns = 0};
	const PgraftGrant *grants;
	int count;
	bool enforced;

	InitMaterializedSRF(fcinfo, 0);
	grants = pgraft_access_grants(&count, &enforced);
	for (int i = 0; i < count; i++)
	{
		pgraft_row_add(&row, NameGetDatum(&grants[i].role), true);
		pgraft_row_add_text(&row, pgraft_printable(grants[i].prefix), true);
		pgraft_row_add(&row, BoolGetDatum((grants[i].rights & PGRAFT_RIGHT_READ) != 0), true);
		pgraft_row_add(&row, BoolGetDatum((grants[i].rights & PGRAFT_RIGHT_WRITE) != 0), true);
		pgraft_row_emit(fcinfo, &row);
	}
	return (Datum) 0;
}

Datum
pgraft_kv_grants_enforced(PG_FUNCTION_ARGS)
{
	int count;
	bool enforced;

	(void) pgraft_access_grants(&count, &enforced);
	PG_RETURN_BOOL(enforced);
}

/* True if the role has any of the rights, like has_table_privilege(). */
Datum
pgraft_kv_has_privilege(PG_FUNCTION_ARGS)
{
	char *role = role_argument(fcinfo, 0);
	PgraftBytes key = pgraft_key_argument(fcinfo, 1, PGRAFT_TEXT);
	uint32 rights = rights_argument(fcinfo, 2, "privilege");

	for (uint32 right = PGRAFT_RIGHT_READ; right <= PGRAFT_RIGHT_WRITE; right <<= 1)
	{
		PgraftAccess access;

		if ((rights & right) == 0)
			continue;
		pgraft_access_begin(&access, true);
		access.user = pgraft_is_public(role) ? InvalidOid : get_role_oid(role, false);
		access.exempt = OidIsValid(access.user) && superuser_arg(access.user);
		pgraft_access_require(&access, right, key, false);
		if (pgraft_access_has_rights(&access))
			PG_RETURN_BOOL(true);
	}
	PG_RETURN_BOOL(false);
}
