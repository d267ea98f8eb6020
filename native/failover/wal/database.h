/* The database to which other members connect; see database.c. */
#ifndef PGRAFT_DATABASE_H
#define PGRAFT_DATABASE_H

extern char *pgraft_database_parameter(void);

#endif /* PGRAFT_DATABASE_H */
