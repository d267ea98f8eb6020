/* Connection poolers that follow the primary; see poolers.c. */
#ifndef PGRAFT_POOLERS_H
#define PGRAFT_POOLERS_H

#include "shmem/pooler_page.h"

/* For what a pooler can use this server. */
typedef enum PgraftPoolerState
{
	PGRAFT_POOLER_UNAVAILABLE,
	PGRAFT_POOLER_CLOSING,
	PGRAFT_POOLER_STANDBY,
	PGRAFT_POOLER_PRIMARY
} PgraftPoolerState;

/* The name that pgraft_pooler_poll() returns, and org.pgraft.pooler.ServerView reads. */
static inline const char *
pgraft_pooler_state_name(PgraftPoolerState state)
{
	switch (state)
	{
		case PGRAFT_POOLER_CLOSING:
			return "closing";
		case PGRAFT_POOLER_STANDBY:
			return "standby";
		case PGRAFT_POOLER_PRIMARY:
			return "primary";
		case PGRAFT_POOLER_UNAVAILABLE:
			break;
	}
	return "unavailable";
}

/* The result of a request to pause. */
typedef enum PgraftPause
{
	PGRAFT_PAUSE_PENDING, /* transactions are open, and the time limit has not expired */
	PGRAFT_PAUSE_READY,
	PGRAFT_PAUSE_BLOCKED, /* expired; a pooler has paused, but still has open transactions */
	PGRAFT_PAUSE_IGNORED  /* expired; the poolers that are not ready do not respond */
} PgraftPause;

/* Any process. */
extern PgraftPoolerState pgraft_poolers_state(void);
extern int pgraft_poolers_limit_seconds(void);

/* The worker. */
extern void pgraft_poolers_round(void);
extern PgraftPause pgraft_poolers_pause(void);
extern bool pgraft_poolers_drain(void);
extern void pgraft_poolers_resume(void);

#endif /* PGRAFT_POOLERS_H */
