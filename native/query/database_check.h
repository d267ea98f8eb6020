/* Tests whether this server has what a database needs; see database_check.c. */
#ifndef PGRAFT_DATABASE_CHECK_H
#define PGRAFT_DATABASE_CHECK_H

extern bool pgraft_database_check_round(void);
extern PGDLLEXPORT void pgraft_database_check_main(Datum argument);

#endif /* PGRAFT_DATABASE_CHECK_H */
