/* Requests that the engine answers with a single value; see single_value.c. */
#ifndef PGRAFT_SINGLE_VALUE_H
#define PGRAFT_SINGLE_VALUE_H

#include "shmem/request.h"

extern bool pgraft_call_bool(StringInfo request, int flags);
extern int64 pgraft_call_int64(StringInfo request, int flags);

#endif /* PGRAFT_SINGLE_VALUE_H */
