/* Events of this node: what happened to its worker and its cluster; see events.c. */
#ifndef PGRAFT_EVENTS_H
#define PGRAFT_EVENTS_H

#include "shmem/shared.h"

/* SQL shows these names in lower case, without the prefix. */
typedef enum PgraftEventKind
{
	PGRAFT_EVENT_UNKNOWN,
	PGRAFT_EVENT_WORKER_STARTED,
	PGRAFT_EVENT_WORKER_STOPPED,
	PGRAFT_EVENT_WORKER_CRASHED,
	PGRAFT_EVENT_ENGINE_FAILED,
	PGRAFT_EVENT_LEADER_CHANGED,
	PGRAFT_EVENT_LEADER_LEASE_ACQUIRED,
	PGRAFT_EVENT_LEADER_LEASE_LOST,
	PGRAFT_EVENT_LEADER_LEASE_RELEASED,
	PGRAFT_EVENT_MEMBER_ADDED,
	PGRAFT_EVENT_MEMBER_REMOVED,
	PGRAFT_EVENT_SNAPSHOT_TAKEN,
	PGRAFT_EVENT_SNAPSHOT_INSTALLED,
	PGRAFT_EVENT_STORE_REBUILT,
	PGRAFT_EVENT_CERTIFICATES_RELOADED,
	PGRAFT_EVENT_CERTIFICATES_REFUSED,
	PGRAFT_EVENT_PRIMARY_ELECTED,
	PGRAFT_EVENT_PRIMARY_LOST,
	PGRAFT_EVENT_SERVER_REBUILT,
	PGRAFT_EVENT_COMMITS_LOST,
	PGRAFT_EVENT_FAILOVER_PAUSED,
	PGRAFT_EVENT_FAILOVER_RESUMED,
	PGRAFT_EVENT_QUORUM_CHANGED,
	PGRAFT_EVENT_PRIMARY_FENCED,
	PGRAFT_EVENT_SERVER_CLOSING,
	PGRAFT_EVENT_SERVER_REOPENED,
	PGRAFT_EVENT_CONFIG_CHANGED,
	PGRAFT_EVENT_ROLLING_RESTART,
	PGRAFT_EVENT_CUTOVER
} PgraftEventKind;

/* A copy of an event. */
typedef struct PgraftEventCopy
{
	int64 id;
	int64 time_ms;
	int64 kind;
	char detail[PGRAFT_EVENT_DETAIL_SIZE];
} PgraftEventCopy;

/* Used by the worker. */
extern void pgraft_event_report(PgraftEventKind kind, const char *format, ...) pg_attribute_printf(2, 3);
extern void pgraft_events_drain(bool at_exit);
extern bool pgraft_event_is_last(PgraftEventKind kind, const char *detail);
extern bool pgraft_event_lease_reported(void);

/* Called by the engine; see events.c. */
extern PGDLLEXPORT void pgraft_event_put(int kind, const char *text, int len);

/* Used by readers. */
extern int64 pgraft_events_last(void);
extern int64 pgraft_events_next(int64 since, int64 last, PgraftEventCopy *copy);
extern void pgraft_events_arm(void);
extern const char *pgraft_event_kind_name(int64 kind);

#endif /* PGRAFT_EVENTS_H */
