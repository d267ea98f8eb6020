/* Keeps the roles of members and tokens as the credentials require; see role_repair.c. */
#ifndef PGRAFT_ROLE_REPAIR_H
#define PGRAFT_ROLE_REPAIR_H

extern void pgraft_role_repair_install(void);
extern void pgraft_role_repair_start_if_due(void);
extern PGDLLEXPORT void pgraft_role_repair_main(Datum argument);

#endif /* PGRAFT_ROLE_REPAIR_H */
