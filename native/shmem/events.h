/* Events of this node: what happened to its worker and its cluster; see events.c. */
#ifndef PGRAFT_EVENTS_H
#define PGRAFT_EVENTS_H

#include "shmem/shared.h"

/* Event kinds, with the numbers of org.pgraft.common.EventKind. */
typedef enum PgraftEventKind
{
	PGRAFT_EVENT_WORKER_STARTED = 1,
	PGRAFT_EVENT_WORKER_STOPPED = 2,
	PGRAFT_EVENT_WORKER_DIED = 3,
	PGRAFT_EVENT_ENGINE_FAILED = 4,
	PGRAFT_EVENT_LEADER_CHANGED = 5,
	PGRAFT_EVENT_LEASE_ACQUIRED = 6,
	PGRAFT_EVENT_LEASE_LOST = 7,
	PGRAFT_EVENT_LEASE_RELEASED = 8,
	PGRAFT_EVENT_MEMBER_ADDED = 9,
	PGRAFT_EVENT_MEMBER_REMOVED = 10,
	PGRAFT_EVENT_SNAPSHOT_TAKEN = 11,
	PGRAFT_EVENT_SNAPSHOT_INSTALLED = 12,
	PGRAFT_EVENT_STORE_REBUILT = 13,
	PGRAFT_EVENT_CERTIFICATES_RELOADED = 14,
	PGRAFT_EVENT_CERTIFICATES_REFUSED = 15,
	PGRAFT_EVENT_PRIMARY_ELECTED = 16,
	PGRAFT_EVENT_PRIMARY_LOST = 17,
	PGRAFT_EVENT_SERVER_REBUILT = 18,
	PGRAFT_EVENT_COMMITS_LOST = 19,
	PGRAFT_EVENT_FAILOVER_PAUSED = 20,
	PGRAFT_EVENT_FAILOVER_RESUMED = 21,
	PGRAFT_EVENT_QUORUM_CHANGED = 22,
	PGRAFT_EVENT_PRIMARY_FENCED = 23,
	PGRAFT_EVENT_SERVER_CLOSING = 24,
	PGRAFT_EVENT_SERVER_REOPENED = 25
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
