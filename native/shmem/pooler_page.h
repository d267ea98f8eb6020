/*
 * pooler_page.h
 *	  The part of shared memory with the connection poolers; see failover/fence/poolers.c.
 */
#ifndef PGRAFT_POOLER_PAGE_H
#define PGRAFT_POOLER_PAGE_H

#define PGRAFT_POOLER_TEXT_SIZE 64

/* The last report of a pooler.  Only its session writes it. */
typedef struct PgraftPooler
{
	int64 pid;							/* of the session; 0: the entry is not in use */
	int64 reported_ms;					/* Unix time */
	int64 paused;						/* -1: unknown */
	int64 waiting_clients;				/* -1: unknown */
	int64 drained_for;					/* the closing_ns for which it is ready, 0: none */
	int64 reconnected_for;				/* the value of "reconnects" that it has acted on */
	char name[PGRAFT_POOLER_TEXT_SIZE]; /* texts are UTF-8, NUL-terminated */
	char address[PGRAFT_POOLER_TEXT_SIZE];
	char version[PGRAFT_POOLER_TEXT_SIZE]; /* empty: unknown */
} PgraftPooler;

typedef struct PgraftPoolerPage
{
	int64 count;				 /* one entry for each process that can be a session */
	int64 closing_ns;			 /* written by the worker: BOOTTIME at which it has asked
								  * the poolers to pause, 0: it has not */
	pg_atomic_uint64 reconnects; /* number of calls of pgraft_pooler_reconnect() */
	PgraftPooler entries[FLEXIBLE_ARRAY_MEMBER];
} PgraftPoolerPage;

extern PgraftPoolerPage *pgraft_pooler_page(void);

#endif /* PGRAFT_POOLER_PAGE_H */
