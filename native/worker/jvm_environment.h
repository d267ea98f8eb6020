/* Environment variables and locale of the Java virtual machine; see jvm_environment.c. */
#ifndef PGRAFT_JVM_ENVIRONMENT_H
#define PGRAFT_JVM_ENVIRONMENT_H

extern void pgraft_jvm_environment_prepare(void);

#endif /* PGRAFT_JVM_ENVIRONMENT_H */
