/* Protects the database postgres and the extension from their owner; see database_owner.c. */
#ifndef PGRAFT_DATABASE_OWNER_H
#define PGRAFT_DATABASE_OWNER_H

extern void pgraft_database_owner_install(void);

#endif /* PGRAFT_DATABASE_OWNER_H */
