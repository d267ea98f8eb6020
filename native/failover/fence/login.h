/* Privileges of a client during its login; see login.c. */
#ifndef PGRAFT_LOGIN_H
#define PGRAFT_LOGIN_H

extern void pgraft_login_install(void);
extern bool pgraft_login_may_replicate(const char *name);

#endif /* PGRAFT_LOGIN_H */
