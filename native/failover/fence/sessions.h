/* Applies the fence to the sessions of clients; see sessions.c. */
#ifndef PGRAFT_SESSIONS_H
#define PGRAFT_SESSIONS_H

#include "datatype/timestamp.h"

extern void pgraft_sessions_install(void);
extern bool pgraft_sessions_are_answering(TimestampTz commits_ended);
extern bool pgraft_sessions_admitted_read_only(void);
extern int pgraft_sessions_find(BackendType type);
extern void pgraft_sessions_end_expired(void);

#endif /* PGRAFT_SESSIONS_H */
