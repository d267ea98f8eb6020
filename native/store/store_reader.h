/* Read-only access of a session to the store in LMDB; see store_reader.c. */
#ifndef PGRAFT_STORE_READER_H
#define PGRAFT_STORE_READER_H

#include "store/store_query.h"

/*
 * pgraft_store_run() runs a query on the current generation of the store. It
 * returns the result of the query: an LMDB code or one of PGRAFT_STORE_*. If
 * the session cannot read the store now, it returns PGRAFT_STORE_UNAVAILABLE. It
 * raises an error if the store is corrupted.
 *
 * With an authorization, the query runs only if that is valid in the same
 * transaction. Otherwise the result is PGRAFT_STORE_GRANTS_CHANGED.
 *
 * pgraft_store_error() raises the error for the result of the last query.
 */
#define PGRAFT_STORE_UNAVAILABLE 1000006

extern int pgraft_store_run(PgraftStoreAuthorization *authorization, PgraftStoreQuery query, void *request);
extern int64 pgraft_store_opened(void);
extern void pgraft_store_close_replaced(void);
PGRAFT_NORETURN extern void pgraft_store_error(int result, int64 at_revision);

#endif /* PGRAFT_STORE_READER_H */
