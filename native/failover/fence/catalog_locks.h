/* Locks on the catalog that block logins or commands; see catalog_locks.c. */
#ifndef PGRAFT_CATALOG_LOCKS_H
#define PGRAFT_CATALOG_LOCKS_H

extern void pgraft_catalog_locks_install(void);
extern void pgraft_catalog_locks_round(void);

#endif /* PGRAFT_CATALOG_LOCKS_H */
