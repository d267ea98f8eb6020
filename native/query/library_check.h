/* Tests whether PostgreSQL could load a library; see library_check.c. */
#ifndef PGRAFT_LIBRARY_CHECK_H
#define PGRAFT_LIBRARY_CHECK_H

extern const char *pgraft_library_check(const char *name, char *functions, bool *exists);

#endif /* PGRAFT_LIBRARY_CHECK_H */
