/* CREATE TABLESPACE needs a directory on each member; see create_tablespace.c. */
#ifndef PGRAFT_CREATE_TABLESPACE_H
#define PGRAFT_CREATE_TABLESPACE_H

extern void pgraft_create_tablespace_install(void);

#endif /* PGRAFT_CREATE_TABLESPACE_H */
