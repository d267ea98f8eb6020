/*
 * single_value.c
 *	  Requests that the engine answers with a single value.
 */
#include "prelude.h"

#include "sql/single_value.h"

bool
pgraft_call_bool(StringInfo request, int flags)
{
	PgraftResponse response = pgraft_call(request, flags);
	bool value = pgraft_wire_get_u8(&response) != 0;

	pgraft_wire_close(&response);
	return value;
}

int64
pgraft_call_int64(StringInfo request, int flags)
{
	PgraftResponse response = pgraft_call(request, flags);
	int64 value = pgraft_wire_get_i64(&response);

	pgraft_wire_close(&response);
	return value;
}
