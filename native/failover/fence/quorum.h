/* The standbys that must flush a commit before it is acknowledged; see quorum.c. */
#ifndef PGRAFT_QUORUM_H
#define PGRAFT_QUORUM_H

extern void pgraft_quorum_apply(void);
extern void pgraft_quorum_check(void);

#endif /* PGRAFT_QUORUM_H */
