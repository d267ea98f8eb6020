/* Returns to the settings with which the server has started before; see fallback.c. */
#ifndef PGRAFT_FALLBACK_H
#define PGRAFT_FALLBACK_H

extern bool pgraft_fallback_install(void);
extern bool pgraft_fallback_at_exit(bool failed);
extern bool pgraft_fallback_worker_starts(const char *last_error);

#endif /* PGRAFT_FALLBACK_H */
