/* Requests of a session to the engine; see request.c. */
#ifndef PGRAFT_REQUEST_H
#define PGRAFT_REQUEST_H

#include "shmem/read_only.h"
#include "shmem/wire.h"

/* The request changes the replicated state. */
#define PGRAFT_CALL_WRITE 0x01
/* The response may be too large for a slot. */
#define PGRAFT_CALL_LARGE 0x02
/* The request writes a file on the server. */
#define PGRAFT_CALL_FILE 0x04
/* The caller also works without a response, and waits for at most PGRAFT_BRIEF_MS. */
#define PGRAFT_CALL_BRIEF 0x08

#define PGRAFT_BRIEF_MS 2000

extern PgraftResponse pgraft_call(StringInfo request, int flags);
extern PgraftResponse pgraft_call_raw(StringInfo request, int flags);
extern bool pgraft_send(StringInfo request);

#endif /* PGRAFT_REQUEST_H */
