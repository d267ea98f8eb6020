/* Prevents that a member of a cluster starts without pgraft or without failover; see guard.c. */
#ifndef PGRAFT_GUARD_H
#define PGRAFT_GUARD_H

#include "nodes/parsenodes.h"
#include "utils/guc.h"

extern void pgraft_guard_install(void);
extern void pgraft_guard_install_for_upgrade(void);
extern void pgraft_guard_refuse(void);
extern void pgraft_guard_protect_exchange(void);
extern bool pgraft_guard_is_base_backup(void);
extern void pgraft_guard_suspend(void);
extern void pgraft_guard_maintain(void);
extern bool pgraft_guard_restore(void);
extern void pgraft_guard_check_change(const AlterSystemStmt *statement);
extern bool pgraft_guard_accepts(const ConfigVariable *settings);

#endif /* PGRAFT_GUARD_H */
