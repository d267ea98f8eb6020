/* Options of the Java virtual machine; see jvm_options.c. */
#ifndef PGRAFT_JVM_OPTIONS_H
#define PGRAFT_JVM_OPTIONS_H

#include "nodes/pg_list.h"

extern List *pgraft_jvm_option_texts(bool archive, bool copies);

#endif /* PGRAFT_JVM_OPTIONS_H */
