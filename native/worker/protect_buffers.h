/* Makes PostgreSQL's buffer pool inaccessible to the worker; see protect_buffers.c. */
#ifndef PGRAFT_PROTECT_BUFFERS_H
#define PGRAFT_PROTECT_BUFFERS_H

extern void pgraft_protect_buffers(void);

#endif /* PGRAFT_PROTECT_BUFFERS_H */
