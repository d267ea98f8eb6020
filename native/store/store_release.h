/* Releases replaced stores in sessions; see store_release.c. */
#ifndef PGRAFT_STORE_RELEASE_H
#define PGRAFT_STORE_RELEASE_H

extern void pgraft_store_release_begin(void (*close)(void));
extern void pgraft_store_release_end(void);
extern void pgraft_store_release_request(void);

#endif /* PGRAFT_STORE_RELEASE_H */
