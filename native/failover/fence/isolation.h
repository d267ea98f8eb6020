/* Sessions of standbys work with default_transaction_isolation = serializable; see isolation.c. */
#ifndef PGRAFT_ISOLATION_H
#define PGRAFT_ISOLATION_H

extern void pgraft_isolation_install(void);
extern void pgraft_isolation_transaction_ends(void);
extern void pgraft_isolation_statement_starts(void);

#endif /* PGRAFT_ISOLATION_H */
