/*
 * kv_lease_funcs.c
 *	  SQL functions for TTL leases.
 *
 * Granting and revoking a lease are writes.  The leader keeps the time of all leases,
 * so renewing and listing them are requests to the leader.  The leader lease is
 * something else; see shmem/leader_lease.c.
 */
#include "prelude.h"

#include "funcapi.h"
#include "libpq/pqformat.h"
#include "utils/timestamp.h"

#include "shmem/request.h"
#include "shmem/text.h"
#include "sql/arguments.h"
#include "sql/kv_lease.h"
#include "sql/rows.h"

PG_FUNCTION_INFO_V1(pgraft_lease_grant);
PG_FUNCTION_INFO_V1(pgraft_lease_keep_alive);
PG_FUNCTION_INFO_V1(pgraft_lease_revoke);
PG_FUNCTION_INFO_V1(pgraft_leases);
PG_FUNCTION_INFO_V1(pgraft_lease_keys);

#define US_PER_MS INT64CONST(1000)

static Datum
interval_datum(int64 ms)
{
	Interval *interval = palloc0(sizeof(*interval));

	interval->time = ms * US_PER_MS;
	return IntervalPGetDatum(interval);
}

static int64
lease_argument(FunctionCallInfo fcinfo, int number)
{
	pgraft_not_null(fcinfo, number, "lease");
	return PG_GETARG_INT64(number);
}

Datum
pgraft_lease_grant(PG_FUNCTION_ARGS)
{
	int64 ttl_ms = pgraft_ttl_argument(fcinfo, 0);

	pgraft_prevent_write("pgraft_lease_grant()");
	PG_RETURN_INT64(pgraft_kv_lease_grant(ttl_ms));
}

Datum
pgraft_lease_keep_alive(PG_FUNCTION_ARGS)
{
	return interval_datum(pgraft_kv_lease_keep_alive(lease_argument(fcinfo, 0)));
}

Datum
pgraft_lease_revoke(PG_FUNCTION_ARGS)
{
	int64 lease = lease_argument(fcinfo, 0);

	pgraft_prevent_write("pgraft_lease_revoke()");
	PG_RETURN_INT64(pgraft_kv_lease_revoke(lease));
}

Datum
pgraft_leases(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	PgraftResponse response;
	PgraftRow row = {.columns = 0};
	int32 count;

	InitMaterializedSRF(fcinfo, 0);
	pgraft_wire_begin(&request, PGRAFT_OP_LEASE_LIST);
	response = pgraft_call(&request, PGRAFT_CALL_LARGE);
	count = pgraft_wire_get_i32(&response);
	for (int32 i = 0; i < count; i++)
	{
		pgraft_row_add(&row, Int64GetDatum(pgraft_wire_get_i64(&response)), true);
		pgraft_row_add(&row, interval_datum(pgraft_wire_get_i64(&response)), true);
		pgraft_row_add(&row, interval_datum(pgraft_wire_get_i64(&response)), true);
		pgraft_row_add_int(&row, pgraft_wire_get_i32(&response), true);
		pgraft_row_add_time(&row, pgraft_wire_get_i64(&response), true);
		pgraft_row_emit(fcinfo, &row);
	}
	pgraft_wire_close(&response);
	return (Datum) 0;
}

Datum
pgraft_lease_keys(PG_FUNCTION_ARGS)
{
	StringInfoData request;
	PgraftResponse response;
	PgraftRow row = {.columns = 0};
	int64 lease = lease_argument(fcinfo, 0);
	int32 count;

	InitMaterializedSRF(fcinfo, MAT_SRF_USE_EXPECTED_DESC);
	pgraft_wire_begin(&request, PGRAFT_OP_LEASE_KEYS);
	pq_sendint64(&request, (uint64) lease);
	response = pgraft_call(&request, PGRAFT_CALL_LARGE);
	count = pgraft_wire_get_i32(&response);
	for (int32 i = 0; i < count; i++)
	{
		pgraft_row_add_text(&row, pgraft_printable(pgraft_wire_get_bytes(&response)), true);
		pgraft_row_emit(fcinfo, &row);
	}
	pgraft_wire_close(&response);
	return (Datum) 0;
}
