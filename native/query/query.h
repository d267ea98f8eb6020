/* Runs the queries of the engine; see query.c. */
#ifndef PGRAFT_QUERY_H
#define PGRAFT_QUERY_H

/* Whether this process runs such a query. */
extern bool pgraft_is_query_worker;

extern bool pgraft_query_round(void);
extern PGDLLEXPORT void pgraft_query_main(Datum argument);

#endif /* PGRAFT_QUERY_H */
