/*
 * kv_write_funcs.c
 *	  SQL functions that write to the key-value store.
 *
 * Each function sends one request to the engine.  It returns when a majority of the
 * members has the write on disk and the write has been applied.  Writes are not part
 * of the PostgreSQL transaction: ROLLBACK does not undo them.
 */
#include "prelude.h"

#include "catalog/pg_type.h"
#include "libpq/pqformat.h"
#include "utils/array.h"

#include "shmem/text.h"
#include "sql/arguments.h"
#include "sql/single_value.h"
#include "store/acl.h"

PG_FUNCTION_INFO_V1(pgraft_kv_put_many);
PG_FUNCTION_INFO_V1(pgraft_kv_compact);
PG_FUNCTION_INFO_V1(pgraft_kv_reset);

/* Starts an access check for a write to a key, or to all keys with a prefix. */
static void
begin_write_access(PgraftAccess *access, PgraftBytes what, bool is_prefix)
{
	pgraft_access_begin(access, false);
	pgraft_access_require(access, PGRAFT_RIGHT_WRITE, what, is_prefix);
}

/* Stores a value and returns the new revision. */
static int64
put(FunctionCallInfo fcinfo, PgraftKind kind, int64 lease, const char *function)
{
	StringInfoData request;
	PgraftResponse response;
	PgraftAccess access;
	PgraftBytes key;
	PgraftBytes value;
	int64 revision;

	key = pgraft_key_argument(fcinfo, 0, kind);
	value = pgraft_value_argument(fcinfo, 1, kind, "value");
	pgraft_prevent_write(function);

	pgraft_wire_begin(&request, PGRAFT_OP_PUT);
	pgraft_wire_put_put(&request, key, value, lease);
	begin_write_access(&access, key, false);
	response = pgraft_access_call(&access, &request, PGRAFT_CALL_WRITE);
	revision = pgraft_wire_get_i64(&response);
	pgraft_wire_close(&response);
	return revision;
}

/* pgraft_kv_put(key, value) and pgraft_kv_put(key, value, lease) */
static Datum
kv_put(FunctionCallInfo fcinfo, PgraftKind kind)
{
	int64 lease = PGRAFT_NO_LEASE;

	if (PG_NARGS() > 2 && !PG_ARGISNULL(2))
	{
		lease = PG_GETARG_INT64(2);
		if (lease <= 0)
			ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("lease must be at least 1"),
							errhint("Use null to store the value without a lease.")));
	}
	(void) put(fcinfo, kind, lease, "pgraft_kv_put()");
	PG_RETURN_BOOL(true);
}

PGRAFT_TEXT_AND_BYTEA(pgraft_kv_put, kv_put);

static Datum
put_revision(FunctionCallInfo fcinfo, PgraftKind kind)
{
	PG_RETURN_INT64(put(fcinfo, kind, PGRAFT_NO_LEASE, "pgraft_kv_put_revision()"));
}

PGRAFT_TEXT_AND_BYTEA(pgraft_kv_put_revision, put_revision);

/* Returns the elements of a one-dimensional text array. */
static Datum *
elements(FunctionCallInfo fcinfo, int number, const char *name, int *count)
{
	ArrayType *array;
	Datum *values;
	bool *nulls;

	pgraft_not_null(fcinfo, number, name);
	array = PG_GETARG_ARRAYTYPE_P(number);
	if (ARR_NDIM(array) > 1)
		ereport(ERROR, (errcode(ERRCODE_ARRAY_SUBSCRIPT_ERROR), errmsg("%s must be a one-dimensional array", name)));
	deconstruct_array(array, TEXTOID, -1, false, TYPALIGN_INT, &values, &nulls, count);
	for (int i = 0; i < *count; i++)
	{
		if (nulls[i])
			ereport(ERROR, (errcode(ERRCODE_NULL_VALUE_NOT_ALLOWED), errmsg("%s must not contain null elements", name),
							errdetail("Element %d is null.", i + 1)));
	}
	return values;
}

Datum
pgraft_kv_put_many(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	PgraftResponse response;
	PgraftAccess access;
	Datum *keys;
	Datum *values;
	int nkeys;
	int nvalues;
	int64 revision;

	keys = elements(fcinfo, 0, "keys", &nkeys);
	values = elements(fcinfo, 1, "values", &nvalues);
	if (nkeys != nvalues)
		ereport(ERROR, (errcode(ERRCODE_ARRAY_SUBSCRIPT_ERROR),
						errmsg("keys and values must have the same number of elements"),
						errdetail("There are %d keys and %d values.", nkeys, nvalues)));
	if (nkeys > PGRAFT_PUT_MANY_MAX)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED), errmsg("too many keys in one call"),
						errdetail("There are %d keys; the maximum is %d.", nkeys, PGRAFT_PUT_MANY_MAX),
						errhint("Store them in several calls.")));
	pgraft_prevent_write("pgraft_kv_put_many()");

	pgraft_access_begin(&access, false);
	pgraft_wire_begin(&request, PGRAFT_OP_TXN);
	pq_sendint16(&request, 0); /* no comparisons */
	pq_sendint16(&request, (uint16) nkeys);
	for (int i = 0; i < nkeys; i++)
	{
		PgraftBytes key;
		PgraftBytes value;

		key = pgraft_from_varlena((struct varlena *) PG_DETOAST_DATUM_PACKED(keys[i]), PGRAFT_TEXT, "key");
		pgraft_check_key(key);
		pgraft_access_require(&access, PGRAFT_RIGHT_WRITE, key, false);
		value = pgraft_from_varlena((struct varlena *) PG_DETOAST_DATUM_PACKED(values[i]), PGRAFT_TEXT, "value");
		pgraft_check_value(value);
		pq_sendbyte(&request, PGRAFT_TXN_PUT);
		pgraft_wire_put_put(&request, key, value, PGRAFT_NO_LEASE);
		if (request.len > PGRAFT_REQUEST_MAX)
			ereport(ERROR,
					(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED), errmsg("keys and values are too large for one call"),
					 errdetail("The first %d of %d keys and their values need %d bytes; the maximum is %d.", i + 1,
							   nkeys, request.len, PGRAFT_REQUEST_MAX),
					 errhint("Store them in several calls.")));
	}
	pq_sendint16(&request, 0); /* no operations for a failed comparison */

	/* The response has one byte per put, so it fits where the request did. */
	response = pgraft_access_call(&access, &request, PGRAFT_CALL_WRITE);
	(void) pgraft_wire_get_u8(&response); /* succeeded */
	revision = pgraft_wire_get_i64(&response);
	PG_RETURN_INT64(revision);
}

/*
 * Deletes a key, or with range_end all keys from "key" up to it, without range_end
 * itself.  Returns the number of deleted keys.
 */
static int64
delete_range(PgraftBytes key, PgraftBytes range_end, const char *function)
{
	StringInfoData request;
	PgraftResponse response;
	PgraftAccess access;
	int64 deleted;

	pgraft_prevent_write(function);
	pgraft_wire_begin(&request, PGRAFT_OP_DELETE);
	pgraft_wire_put_delete(&request, key, range_end);
	begin_write_access(&access, key, range_end.len > 0);
	response = pgraft_access_call(&access, &request, PGRAFT_CALL_WRITE);
	(void) pgraft_wire_get_i64(&response); /* revision */
	deleted = pgraft_wire_get_i64(&response);
	pgraft_wire_close(&response);
	return deleted;
}

static Datum
delete_key(FunctionCallInfo fcinfo, PgraftKind kind)
{
	PG_RETURN_BOOL(delete_range(pgraft_key_argument(fcinfo, 0, kind), PGRAFT_NO_BYTES, "pgraft_kv_delete()") > 0);
}

PGRAFT_TEXT_AND_BYTEA(pgraft_kv_delete, delete_key);

static Datum
delete_prefix(FunctionCallInfo fcinfo, PgraftKind kind)
{
	PgraftBytes prefix = pgraft_prefix_argument(fcinfo, 0, kind);

	if (prefix.len == 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("prefix must not be empty"),
						errhint("Use pgraft_kv_reset() to delete all keys.")));
	PG_RETURN_INT64(delete_range(prefix, pgraft_prefix_end(prefix), "pgraft_kv_delete_prefix()"));
}

PGRAFT_TEXT_AND_BYTEA(pgraft_kv_delete_prefix, delete_prefix);

/* Stores a value if one comparison holds.  Returns whether it did. */
static Datum
put_if(PgraftBytes key, PgraftBytes value, PgraftCompareTarget target, int64 number, PgraftBytes expected,
	   const char *function)
{
	StringInfoData request;
	PgraftResponse response;
	PgraftAccess access;

	pgraft_prevent_write(function);
	pgraft_wire_begin(&request, PGRAFT_OP_TXN);
	pq_sendint16(&request, 1);
	pgraft_wire_put_compare(&request, target, PGRAFT_COMPARE_EQUAL, key, number, expected);
	pq_sendint16(&request, 1);
	pq_sendbyte(&request, PGRAFT_TXN_PUT);
	pgraft_wire_put_put(&request, key, value, PGRAFT_NO_LEASE);
	pq_sendint16(&request, 0);
	if (request.len > PGRAFT_REQUEST_MAX)
		ereport(ERROR, (errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
						errmsg("expected value and new value are too large for one call"),
						errdetail("They need %d bytes; the maximum is %d.", request.len, PGRAFT_REQUEST_MAX),
						errhint("Use pgraft_kv_compare_and_set_revision().")));

	/* The result reveals whether the key has this value, so it needs both rights. */
	pgraft_access_begin(&access, false);
	pgraft_access_require(&access, PGRAFT_RIGHTS_ALL, key, false);
	response = pgraft_access_call(&access, &request, PGRAFT_CALL_WRITE);
	PG_RETURN_BOOL(pgraft_wire_get_u8(&response) != 0);
}

static Datum
compare_and_set(FunctionCallInfo fcinfo, PgraftKind kind)
{
	static const char *const function = "pgraft_kv_compare_and_set()";
	PgraftBytes key = pgraft_key_argument(fcinfo, 0, kind);
	PgraftBytes value = pgraft_value_argument(fcinfo, 2, kind, "value");

	/* Version 0 means that the key does not exist. */
	if (PG_ARGISNULL(1))
		return put_if(key, value, PGRAFT_TARGET_VERSION, 0, PGRAFT_NO_BYTES, function);
	return put_if(key, value, PGRAFT_TARGET_VALUE, 0, pgraft_value_argument(fcinfo, 1, kind, "expected"), function);
}

PGRAFT_TEXT_AND_BYTEA(pgraft_kv_compare_and_set, compare_and_set);

static Datum
compare_and_set_revision(FunctionCallInfo fcinfo, PgraftKind kind)
{
	PgraftBytes key = pgraft_key_argument(fcinfo, 0, kind);
	PgraftBytes value = pgraft_value_argument(fcinfo, 2, kind, "value");
	int64 revision;

	revision = pgraft_position_argument(fcinfo, 1, "expected_mod_revision", "Use 0 for a key that does not exist.");
	return put_if(key, value, PGRAFT_TARGET_MOD_REVISION, revision, PGRAFT_NO_BYTES,
				  "pgraft_kv_compare_and_set_revision()");
}

PGRAFT_TEXT_AND_BYTEA(pgraft_kv_compare_and_set_revision, compare_and_set_revision);

Datum
pgraft_kv_compact(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	int64 revision;

	revision = pgraft_position_argument(fcinfo, 0, "revision", "Use 0 for the current revision.");
	pgraft_prevent_write("pgraft_kv_compact()");
	pgraft_wire_begin(&request, PGRAFT_OP_COMPACT);
	pq_sendint64(&request, (uint64) revision);
	(void) pgraft_call_int64(&request, PGRAFT_CALL_WRITE); /* compacted revision */
	PG_RETURN_BOOL(true);
}

Datum
pgraft_kv_reset(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	PgraftResponse response;
	PgraftAccess access;

	pgraft_prevent_write("pgraft_kv_reset()");
	pgraft_wire_begin(&request, PGRAFT_OP_RESET);
	begin_write_access(&access, PGRAFT_NO_BYTES, true);
	response = pgraft_access_call(&access, &request, PGRAFT_CALL_WRITE);
	(void) pgraft_wire_get_i64(&response); /* deleted keys */
	(void) pgraft_wire_get_i64(&response); /* revision */
	pgraft_wire_close(&response);
	PG_RETURN_BOOL(true);
}
