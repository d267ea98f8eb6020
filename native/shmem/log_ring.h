/* Passes log messages of the engine to the server log; see log_ring.c. */
#ifndef PGRAFT_LOG_RING_H
#define PGRAFT_LOG_RING_H

/* Severity of a message.  Java: org.pgraft.node.settings.LogLevel. */
typedef enum PgraftLogLevel
{
	PGRAFT_LOG_DEBUG = 0,
	PGRAFT_LOG_INFO = 1,
	PGRAFT_LOG_WARNING = 2,
	PGRAFT_LOG_ERROR = 3
} PgraftLogLevel;

/* The engine also calls this; see log_ring.c. */
extern PGDLLEXPORT void pgraft_log_put(int level, const char *text, int len);
extern bool pgraft_log_is_pending(void);
extern void pgraft_log_drain(void);

#endif /* PGRAFT_LOG_RING_H */
