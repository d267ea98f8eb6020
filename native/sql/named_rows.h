/* Result rows with named columns; see named_rows.c. */
#ifndef PGRAFT_NAMED_ROWS_H
#define PGRAFT_NAMED_ROWS_H

#include "nodes/pg_list.h"

#include "shmem/request.h"

extern List *pgraft_call_rows(StringInfo request, int flags, bool user_data);
extern List *pgraft_ask_rows(PgraftOp op, int flags);
extern List *pgraft_column_add(List *row, const char *name, const char *value);
extern char *pgraft_column(const List *row, const char *name, const char *if_null);
extern void pgraft_named_rows_emit(FunctionCallInfo fcinfo, const List *rows);
extern Datum pgraft_named_row_return(FunctionCallInfo fcinfo, const List *row);

#endif /* PGRAFT_NAMED_ROWS_H */
