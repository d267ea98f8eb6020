/* Records the reload whose TLS files PostgreSQL uses; see tls_reload.c. */
#ifndef PGRAFT_TLS_RELOAD_H
#define PGRAFT_TLS_RELOAD_H

extern void pgraft_tls_reload_install(void);
extern void pgraft_tls_reload_assume(void);

#endif /* PGRAFT_TLS_RELOAD_H */
