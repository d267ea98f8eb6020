/* Keeps the roles of members and tokens as the credentials require; see member_roles.c. */
#ifndef PGRAFT_MEMBER_ROLES_H
#define PGRAFT_MEMBER_ROLES_H

extern void pgraft_role_repair_install(void);
extern void pgraft_role_repair_start_if_due(void);
extern PGDLLEXPORT void pgraft_role_repair_main(Datum argument);

#endif /* PGRAFT_MEMBER_ROLES_H */
