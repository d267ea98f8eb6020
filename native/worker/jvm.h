/* The worker's Java virtual machine, and calls into it; see jvm.c. */
#ifndef PGRAFT_JVM_H
#define PGRAFT_JVM_H

#include "nodes/pg_list.h"

#include "shmem/shared.h"

extern const char *pgraft_jvm_create(bool archive);
extern const char *pgraft_jvm_boot(List *settings);
extern PgraftTick pgraft_jvm_tick(void);
extern void pgraft_jvm_reload(List *settings);
extern void pgraft_jvm_shutdown(void);

#endif /* PGRAFT_JVM_H */
