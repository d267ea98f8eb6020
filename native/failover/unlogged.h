/* Warns of unlogged tables before an upgrade; see unlogged.c. */
#ifndef PGRAFT_UNLOGGED_H
#define PGRAFT_UNLOGGED_H

extern void pgraft_unlogged_install(void);

#endif /* PGRAFT_UNLOGGED_H */
