/* Checks of function arguments that several SQL functions share; see arguments.c. */
#ifndef PGRAFT_ARGUMENTS_H
#define PGRAFT_ARGUMENTS_H

#include "guc.h"
#include "shmem/text.h"

/*
 * Defines the SQL functions "name" for text and "name"_bytea for bytea.  Both return the
 * result of function(fcinfo, kind).
 */
#define PGRAFT_TEXT_AND_BYTEA(name, function) \
	PG_FUNCTION_INFO_V1(name); \
	PG_FUNCTION_INFO_V1(name##_bytea); \
	Datum name(PG_FUNCTION_ARGS) \
	{ \
		return function(fcinfo, PGRAFT_TEXT); \
	} \
	Datum name##_bytea(PG_FUNCTION_ARGS) \
	{ \
		return function(fcinfo, PGRAFT_BINARY); \
	} \
	extern int no_such_variable

extern int64 pgraft_position_argument(FunctionCallInfo fcinfo, int number, const char *name, const char *hint);
extern int64 pgraft_ttl_argument(FunctionCallInfo fcinfo, int number);
extern int64 pgraft_timeout_argument(FunctionCallInfo fcinfo, int number);
extern PgraftReadConsistency pgraft_consistency_argument(FunctionCallInfo fcinfo, int number);

#endif /* PGRAFT_ARGUMENTS_H */
