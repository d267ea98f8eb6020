/* Reports to operators who connect to this server what does not work, and what they can do; see explain.c. */
#ifndef PGRAFT_EXPLAIN_H
#define PGRAFT_EXPLAIN_H

extern const char *pgraft_explain(void);
extern void pgraft_explain_replication_error(const char *error);
extern void pgraft_explain_install(void);

#endif /* PGRAFT_EXPLAIN_H */
