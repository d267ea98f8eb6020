/* Result rows of SQL functions, built column by column; see rows.c. */
#ifndef PGRAFT_ROWS_H
#define PGRAFT_ROWS_H

#define PGRAFT_ROW_COLUMNS_MAX 64

/* A row that is being built.  Initialize it with {.columns = 0}. */
typedef struct PgraftRow
{
	Datum values[PGRAFT_ROW_COLUMNS_MAX];
	bool nulls[PGRAFT_ROW_COLUMNS_MAX];
	int columns;
} PgraftRow;

extern void pgraft_row_add(PgraftRow *row, Datum value, bool known);
extern void pgraft_row_add_bigint(PgraftRow *row, int64 number, bool known);
extern void pgraft_row_add_int(PgraftRow *row, int32 number, bool known);
extern void pgraft_row_add_text(PgraftRow *row, const char *text, bool known);
extern void pgraft_row_add_time(PgraftRow *row, int64 unix_ms, bool known);
extern void pgraft_row_emit(FunctionCallInfo fcinfo, PgraftRow *row);
extern Datum pgraft_row_return(FunctionCallInfo fcinfo, PgraftRow *row);

#endif /* PGRAFT_ROWS_H */
