/* A commit is visible and acknowledged only when enough standbys have it; see commit.c. */
#ifndef PGRAFT_COMMIT_H
#define PGRAFT_COMMIT_H

/* Set by a background worker whose commits may be lost.  They do not wait for the fence. */
extern bool pgraft_commits_locally;

extern void pgraft_commit_install(void);
extern bool pgraft_commits_user_data(void);
extern void pgraft_commit_await_result(void);
extern void pgraft_commit_begin(void);
extern bool pgraft_commit_yield(void);
extern void pgraft_commit_end(bool committed);

#endif /* PGRAFT_COMMIT_H */
