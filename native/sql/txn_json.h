/* Key-value transactions in jsonb; see txn_json.c. */
#ifndef PGRAFT_TXN_JSON_H
#define PGRAFT_TXN_JSON_H

#include "utils/jsonb.h"

#include "shmem/wire.h"

/* Operations in jsonb.  The wire format has fewer. */
typedef enum PgraftJsonOp
{
	PGRAFT_JSON_PUT,
	PGRAFT_JSON_GET,
	PGRAFT_JSON_GET_PREFIX,
	PGRAFT_JSON_DELETE,
	PGRAFT_JSON_DELETE_PREFIX
} PgraftJsonOp;

extern const char *const pgraft_txn_op_names[];

/* The operations to run if the conditions hold, or if they do not. */
typedef struct PgraftTxnBranch
{
	int count;
	PgraftJsonOp ops[PGRAFT_TXN_OPS_MAX];
} PgraftTxnBranch;

typedef struct PgraftTxnShape
{
	PgraftTxnBranch success;
	PgraftTxnBranch failure;
	bool reads; /* has operations that return values */
} PgraftTxnShape;

extern Jsonb *pgraft_txn_decode(PgraftResponse *response, const PgraftTxnShape *shape);

#endif /* PGRAFT_TXN_JSON_H */
