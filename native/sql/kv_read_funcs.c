/*
 * kv_read_funcs.c
 *	  SQL functions that read the key-value store.
 */
#include "prelude.h"

#include "funcapi.h"
#include "libpq/pqformat.h"

#include "shmem/request.h"
#include "shmem/status.h"
#include "shmem/text.h"
#include "sql/arguments.h"
#include "sql/rows.h"
#include "store/acl.h"
#include "store/kv_read.h"
#include "store/store_reader.h"

PG_FUNCTION_INFO_V1(pgraft_kv_list_keys);
PG_FUNCTION_INFO_V1(pgraft_kv_revision);
PG_FUNCTION_INFO_V1(pgraft_kv_get_stats);
PG_FUNCTION_INFO_V1(pgraft_kv_hash);

static Datum
get(FunctionCallInfo fcinfo, PgraftKind kind)
{
	PgraftBytes value;

	if (PG_ARGISNULL(0) ||
		!pgraft_read_key(pgraft_consistency_argument(fcinfo, 1), pgraft_key_argument(fcinfo, 0, kind), 0, NULL, &value))
		PG_RETURN_NULL();
	return pgraft_datum(value, kind, "value");
}

PGRAFT_TEXT_AND_BYTEA(pgraft_kv_get, get);

static Datum
exists(FunctionCallInfo fcinfo, PgraftKind kind)
{
	if (PG_ARGISNULL(0))
		PG_RETURN_NULL();
	PG_RETURN_BOOL(
		pgraft_read_key(pgraft_consistency_argument(fcinfo, 1), pgraft_key_argument(fcinfo, 0, kind), 0, NULL, NULL));
}

PGRAFT_TEXT_AND_BYTEA(pgraft_kv_exists, exists);

/* The result of a scan, for the functions that receive its rows. */
typedef struct RowTarget
{
	FunctionCallInfo fcinfo;
	PgraftKind kind;
	bool only_keys; /* the row of pgraft_kv_list_keys() */
	MemoryContext per_row;
} RowTarget;

static RowTarget
row_target(FunctionCallInfo fcinfo, PgraftKind kind, bool only_keys)
{
	return (RowTarget) {fcinfo, kind, only_keys,
						AllocSetContextCreate(CurrentMemoryContext, "pgraft rows", ALLOCSET_DEFAULT_SIZES)};
}

/* Adds a row of pgraft_kv_get_entry(), pgraft_kv_list() or pgraft_kv_list_keys(). */
static void
add_entry(void *argument, const PgraftStoreEntry *entry, PgraftBytes key, PgraftBytes value)
{
	RowTarget *target = argument;
	MemoryContext caller = MemoryContextSwitchTo(target->per_row);
	PgraftRow row = {.columns = 0};

	pgraft_row_add(&row, pgraft_datum(key, target->kind, "key"), true);
	if (!target->only_keys)
	{
		pgraft_row_add(&row, pgraft_datum(value, target->kind, "value"), true);
		pgraft_row_add_bigint(&row, entry->version, true);
		pgraft_row_add_bigint(&row, entry->create_revision, true);
		pgraft_row_add_bigint(&row, entry->mod_revision, true);
		pgraft_row_add_time(&row, entry->create_time_ms, true);
		pgraft_row_add_time(&row, entry->time_ms, true);
	}
	pgraft_row_emit(target->fcinfo, &row);
	MemoryContextSwitchTo(caller);
	MemoryContextReset(target->per_row);
}

/* Returns a revision to read; 0 means the current one. */
static int64
revision_argument(FunctionCallInfo fcinfo, int number, const char *name)
{
	return pgraft_position_argument(fcinfo, number, name, "Use 0 for the current revision.");
}

static Datum
get_entry(FunctionCallInfo fcinfo, PgraftKind kind)
{
	PgraftBytes key;
	PgraftBytes value;
	PgraftStoreEntry entry;

	InitMaterializedSRF(fcinfo, 0);
	if (PG_ARGISNULL(0) || PG_ARGISNULL(1))
		return (Datum) 0;
	key = pgraft_key_argument(fcinfo, 0, kind);
	if (pgraft_read_key(pgraft_consistency_argument(fcinfo, 2), key, revision_argument(fcinfo, 1, "at_revision"),
						&entry, &value))
	{
		RowTarget target = row_target(fcinfo, kind, false);

		add_entry(&target, &entry, key, value);
	}
	return (Datum) 0;
}

PGRAFT_TEXT_AND_BYTEA(pgraft_kv_get_entry, get_entry);

Datum
pgraft_kv_list_keys(PG_FUNCTION_ARGS)
{
	PgraftRange range = {PGRAFT_NO_BYTES, PGRAFT_NO_BYTES, PG_INT64_MAX, 0, false};
	RowTarget target;

	InitMaterializedSRF(fcinfo, MAT_SRF_USE_EXPECTED_DESC);
	target = row_target(fcinfo, PGRAFT_TEXT, true);
	pgraft_read_range(pgraft_consistency_argument(fcinfo, 0), &range, add_entry, &target);
	return (Datum) 0;
}

static Datum
list(FunctionCallInfo fcinfo, PgraftKind kind)
{
	PgraftRange range = {PGRAFT_NO_BYTES, PGRAFT_NO_BYTES, PG_INT64_MAX, 0, true};
	PgraftReadConsistency consistency = pgraft_consistency_argument(fcinfo, 4);
	RowTarget target;

	range.prefix = pgraft_prefix_argument(fcinfo, 0, kind);
	if (!PG_ARGISNULL(1))
		range.max_rows = PG_GETARG_INT64(1);
	if (range.max_rows < 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("max_rows must not be negative"),
						errhint("Use null to get all rows.")));
	if (!PG_ARGISNULL(2))
	{
		range.start_after = pgraft_from_varlena(PG_GETARG_VARLENA_PP(2), kind, "start_after");
		if (range.start_after.len > 0)
			pgraft_check_key(range.start_after);
	}
	range.at_revision = revision_argument(fcinfo, 3, "at_revision");

	InitMaterializedSRF(fcinfo, 0);
	target = row_target(fcinfo, kind, false);
	pgraft_read_range(consistency, &range, add_entry, &target);
	return (Datum) 0;
}

PGRAFT_TEXT_AND_BYTEA(pgraft_kv_list, list);

Datum
pgraft_kv_revision(PG_FUNCTION_ARGS)
{
	PG_RETURN_INT64(pgraft_read_revision(pgraft_consistency_argument(fcinfo, 0)));
}

/* For columns that are integer for compatibility, although counts are bigint. */
static int32
clamp_to_integer(int64 count)
{
	return (int32) Min(count, PG_INT32_MAX);
}

Datum
pgraft_kv_get_stats(PG_FUNCTION_ARGS)
{
	PgraftStoreTotals totals;
	PgraftStatusCopy status;
	PgraftRow row = {.columns = 0};
	int64 gets;
	bool known;
	int rc;

	InitMaterializedSRF(fcinfo, 0);
	rc = pgraft_store_run(NULL, pgraft_store_totals, &totals);
	if (rc != MDB_SUCCESS)
		pgraft_store_error(rc, 0);
	gets = (int64) pg_atomic_read_u64(&pgraft_shared->reads);
	known = pgraft_status_read(&status);

	pgraft_row_add_int(&row, clamp_to_integer(totals.keys), true);
	pgraft_row_add_bigint(&row, totals.puts + totals.deletes + gets, true);
	pgraft_row_add_bigint(&row, totals.applied_index, true);
	pgraft_row_add_bigint(&row, totals.puts, true);
	pgraft_row_add_bigint(&row, totals.deletes, true);
	pgraft_row_add_bigint(&row, gets, true);
	pgraft_row_add_int(&row, clamp_to_integer(totals.keys), true);
	pgraft_row_add_int(&row, clamp_to_integer(totals.history - totals.keys), true);
	pgraft_row_add_bigint(&row, totals.revision, true);
	pgraft_row_add_bigint(&row, totals.compacted, true);
	pgraft_row_add_bigint(&row, totals.key_bytes, true);
	pgraft_row_add_bigint(&row, status.page.store_size_bytes, known);
	pgraft_row_add_bigint(&row, status.page.quota_bytes, known);
	pgraft_row_emit(fcinfo, &row);
	return (Datum) 0;
}

Datum
pgraft_kv_hash(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	PgraftResponse response;
	PgraftAccess access;
	PgraftRow row = {.columns = 0};
	int64 revision = revision_argument(fcinfo, 0, "revision");
	int64 hash;

	pgraft_access_begin(&access, true);
	pgraft_access_require(&access, PGRAFT_RIGHT_READ, PGRAFT_NO_BYTES, true);
	pgraft_access_check(&access);
	pgraft_wire_begin(&request, PGRAFT_OP_HASH);
	pq_sendint64(&request, (uint64) revision);
	response = pgraft_call(&request, 0);
	revision = pgraft_wire_get_i64(&response);
	hash = pgraft_wire_get_i64(&response);
	pgraft_wire_close(&response);
	pgraft_row_add(&row, Int64GetDatum(hash), true);
	pgraft_row_add_bigint(&row, revision, true);
	return pgraft_row_return(fcinfo, &row);
}
