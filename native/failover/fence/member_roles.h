/* Reserves the names of pgraft's roles, and notices changes of roles; see member_roles.c. */
#ifndef PGRAFT_MEMBER_ROLES_H
#define PGRAFT_MEMBER_ROLES_H

extern void pgraft_member_roles_install(void);

#endif /* PGRAFT_MEMBER_ROLES_H */
