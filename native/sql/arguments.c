/*
 * arguments.c
 *	  Checks of function arguments that several SQL functions share.
 */
#include "prelude.h"

#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "shmem/shared.h"
#include "sql/arguments.h"

#define NS_PER_US  INT64CONST(1000)
#define US_PER_MS  INT64CONST(1000)
#define MS_PER_DAY (USECS_PER_DAY / US_PER_MS)

/*
 * Returns a bigint argument that must be neither null nor negative: a revision, a
 * log index or an event id.  "hint" says what 0 means, or is NULL.
 */
int64
pgraft_position_argument(FunctionCallInfo fcinfo, int number, const char *name, const char *hint)
{
	int64 value;

	pgraft_not_null(fcinfo, number, name);
	value = PG_GETARG_INT64(number);
	if (value < 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("%s must not be negative", name),
						hint != NULL ? errhint("%s", hint) : 0));
	return value;
}

/* Returns the time to live of a lease in milliseconds. */
int64
pgraft_ttl_argument(FunctionCallInfo fcinfo, int number)
{
	Interval *ttl;
	int64 ms;

	pgraft_not_null(fcinfo, number, "ttl");
	ttl = PG_GETARG_INTERVAL_P(number);

	/* An infinite interval has months, too. */
	if (ttl->month != 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("ttl must not contain months or years"),
						errhint("Use days or smaller units, for example '30 seconds'.")));
	ms = ttl->time / US_PER_MS + ttl->day * MS_PER_DAY;
	if (ms < PGRAFT_LEASE_MS_MIN || ms > PGRAFT_LEASE_DAYS_MAX * MS_PER_DAY)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("ttl must be between %d second and %d days",
																  PGRAFT_LEASE_MS_MIN / 1000, PGRAFT_LEASE_DAYS_MAX)));
	return ms;
}

/* Returns the timeout in nanoseconds; null means pgraft.command_timeout. */
int64
pgraft_timeout_argument(FunctionCallInfo fcinfo, int number)
{
	Interval *timeout;

	if (PG_ARGISNULL(number))
		return pgraft_command_timeout * PGRAFT_NS_PER_MS;
	timeout = PG_GETARG_INTERVAL_P(number);
	if (timeout->month != 0 || timeout->day != 0 || timeout->time < 0 || timeout->time > USECS_PER_HOUR)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("timeout must be between 0 and 1 hour"),
						errhint("To wait longer, call the function again.")));
	return timeout->time * NS_PER_US;
}

/* Returns the read consistency; null means pgraft.read_consistency. */
PgraftReadConsistency
pgraft_consistency_argument(FunctionCallInfo fcinfo, int number)
{
	char *name;

	if (PG_ARGISNULL(number))
		return pgraft_read_consistency;
	name = text_to_cstring(PG_GETARG_TEXT_PP(number));
	if (pg_strcasecmp(name, "linearizable") == 0)
		return PGRAFT_READ_LINEARIZABLE;
	if (pg_strcasecmp(name, "local") == 0)
		return PGRAFT_READ_LOCAL;
	ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("unrecognized read consistency: \"%s\"", name),
					errhint("Use \"linearizable\" or \"local\".")));
}
