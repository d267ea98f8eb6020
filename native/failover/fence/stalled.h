/* Disconnects clients that hold up a failover or a switchover; see stalled.c. */
#ifndef PGRAFT_STALLED_H
#define PGRAFT_STALLED_H

/* Why a process must stop waiting. */
typedef enum PgraftStalledReason
{
	PGRAFT_STALLED_COMMIT = 1, /* a handover waits for its commit */
	PGRAFT_STALLED_REPLAY,	   /* an election waits for replay */
	PGRAFT_STALLED_SHUTDOWN	   /* another server waits for the shutdown */
} PgraftStalledReason;

extern void pgraft_stalled_install(void);
extern void pgraft_stalled_signal(pid_t pid, PgraftStalledReason reason);
extern void pgraft_stalled_signal_all(PgraftStalledReason reason);

#endif /* PGRAFT_STALLED_H */
