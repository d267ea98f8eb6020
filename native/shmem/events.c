/*
 * events.c
 *	  Events of this node: what happened to its worker and its cluster.
 *
 * Events have increasing ids and are kept in a ring in shared memory, where a
 * new event overwrites the oldest.  The writer clears the id of the entry,
 * fills in the entry, sets the id, and then advances "last".  A reader accepts
 * its copy of an entry if the id was the same before and after.  An event that
 * has been overwritten is a gap between the ids that the reader gets.  If the
 * worker crashes in the middle, "last" is unchanged and the next worker reuses
 * the id.
 *
 * Any thread of the JVM may report an event.  To keep a crash of the JVM from
 * leaving a partial entry or a lock in shared memory, these events pass through
 * a queue in the worker's private memory, which the worker's main thread
 * empties.  If the queue is full, events are only counted, and their ids are
 * skipped.
 *
 * Threads: pgraft_event_put() runs on any thread of the worker.  Only one
 * thread writes to the ring: the worker's main thread while it is outside the
 * JVM, or the thread that exits in its place (crash_exit.c).  Any process may
 * read.  Locks: none in shared memory.  The queue has a mutex, which is private
 * to the process and held for one copy.  A crashed thread may leave it locked,
 * so the reader of the queue waits for a limited time.
 */
#include "prelude.h"

#include <pthread.h>
#include <time.h>

#include "generated_layout.h"
#include "shmem/events.h"
#include "shmem/watch.h"

#define QUEUE_EVENTS  64
#define DRAIN_WAIT_NS (200 * 1000 * 1000)

/* An event in the queue. */
typedef struct QueuedEvent
{
	int64 time_ms;
	int kind;
	char text[PGRAFT_EVENT_DETAIL_SIZE];
} QueuedEvent;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static QueuedEvent queue[QUEUE_EVENTS];
static uint32 queued = 0; /* event counters, modulo 2^32 */
static uint32 dequeued = 0;
static int64 dropped = 0;

/*
 * 1: the queue is not empty or events were dropped.  Avoids the mutex in the
 * usual case.
 */
static pg_atomic_uint32 queue_pending;

/* Copies a text with its terminating NUL, truncated at a character boundary. */
static void
copy_detail(char *detail, const char *text, int len)
{
	int fits = Min(len, PGRAFT_EVENT_DETAIL_SIZE - 1);

	while (fits > 0 && fits < len && (text[fits] & 0xC0) == 0x80)
		fits--;
	memcpy(detail, text, fits);
	detail[fits] = '\0';
}

/* ---------- writing ---------- */

static PgraftEvent *
entry_of(int64 id)
{
	return &pgraft_events_area()->entries[id % PGRAFT_EVENTS_MAX];
}

static void
wake_readers(void)
{
	/*
	 * A session that armed before this barrier is woken; a later one sees the
	 * event.
	 */
	pg_memory_barrier();
	pgraft_watchers_wake(pgraft_event_watchers());
}

/* The last event about the leader lease was leader_lease_acquired. */
static bool lease_reported = false;

static void
write_event(int64 kind, int64 time_ms, const char *text)
{
	int64 id = pgraft_events_last() + 1;
	PgraftEvent *event = entry_of(id);

	/* There is only one writer. */
	Assert((int64) pg_atomic_read_u64(&event->id) <= id);
	pg_atomic_write_u64(&event->id, 0);
	pg_write_barrier();
	if (kind == PGRAFT_EVENT_LEADER_LEASE_ACQUIRED)
		lease_reported = true;
	else if (kind == PGRAFT_EVENT_LEADER_LEASE_LOST || kind == PGRAFT_EVENT_LEADER_LEASE_RELEASED)
		lease_reported = false;
	event->time_ms = time_ms;
	event->kind = kind;
	copy_detail(event->detail, text, (int) strlen(text));
	pg_write_barrier();
	pg_atomic_write_u64(&event->id, (uint64) id);
	pg_write_barrier();
	pg_atomic_write_u64(&pgraft_events_area()->last, (uint64) id);
	wake_readers();
}

/* Skips the ids of events that were dropped. */
static void
skip_ids(int64 count)
{
	pg_atomic_fetch_add_u64(&pgraft_events_area()->last, count);
	wake_readers();
}

/* Writes an event, after those that the engine has queued. */
void
pgraft_event_report(PgraftEventKind kind, const char *format, ...)
{
	char text[PGRAFT_EVENT_DETAIL_SIZE * 2];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	pgraft_events_drain(false);
	write_event(kind, pgraft_unix_ms(), text);
}

/* ---------- events of the engine ---------- */

/* Queues an event with len bytes of UTF-8, unless the queue is full. */
void
pgraft_event_put(int kind, const char *text, int len)
{
	pthread_mutex_lock(&mutex);
	if (queued - dequeued < QUEUE_EVENTS)
	{
		QueuedEvent *event = &queue[queued++ % QUEUE_EVENTS];

		event->time_ms = pgraft_unix_ms();
		event->kind = kind;
		copy_detail(event->text, text, Max(len, 0));
	}
	else
		dropped++;
	pg_atomic_write_u32(&queue_pending, 1);
	pthread_mutex_unlock(&mutex);
	pgraft_wake_worker();
}

/*
 * Removes an event from the queue.  Returns false if the queue is empty or its
 * mutex is not available.  *lost is set to the number of events that cannot be
 * written.
 */
static bool
dequeue(QueuedEvent *event, bool at_exit, int64 *lost)
{
	struct timespec until;
	bool found;

	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_nsec += DRAIN_WAIT_NS;
	until.tv_sec += until.tv_nsec / 1000000000;
	until.tv_nsec %= 1000000000;
	*lost = 0;
	if (pthread_mutex_timedlock(&mutex, &until) != 0)
	{
		if (at_exit)
			*lost = (uint32) (queued - dequeued) + dropped;
		return false;
	}
	found = queued != dequeued;
	if (found)
		*event = queue[dequeued++ % QUEUE_EVENTS];
	else
	{
		*lost = dropped;
		dropped = 0;
		pg_atomic_write_u32(&queue_pending, 0);
	}
	pthread_mutex_unlock(&mutex);
	return found;
}

/* Writes the queued events.  At exit, those that cannot be written now are counted as lost. */
void
pgraft_events_drain(bool at_exit)
{
	static QueuedEvent event;
	int64 lost;

	if (pg_atomic_read_u32(&queue_pending) == 0)
		return;
	/* Limit the loop, because the engine may add events as fast as this. */
	for (int i = 0; i < QUEUE_EVENTS && dequeue(&event, at_exit, &lost); i++)
		write_event(event.kind, event.time_ms, event.text);
	if (lost > 0)
		skip_ids(lost);
}

/* Whether the latest event is of this kind with this detail. */
bool
pgraft_event_is_last(PgraftEventKind kind, const char *detail)
{
	PgraftEventCopy event;
	char cut[PGRAFT_EVENT_DETAIL_SIZE];
	int64 last = pgraft_events_last();

	copy_detail(cut, detail, (int) strlen(detail));
	return pgraft_events_next(last - 1, last, &event) != 0 && event.kind == (int64) kind &&
		   strcmp(event.detail, cut) == 0;
}

/*
 * Whether this worker has reported that it acquired the leader lease, but not
 * its end.
 */
bool
pgraft_event_lease_reported(void)
{
	return lease_reported;
}

/* ---------- reading ---------- */

/* Returns the highest id, or 0 if there was no event. */
int64
pgraft_events_last(void)
{
	return (int64) pg_atomic_read_u64(&pgraft_events_area()->last);
}

/* Copies an event.  Returns false if it has been overwritten. */
static bool
copy_event(int64 id, PgraftEventCopy *copy)
{
	PgraftEvent *event = entry_of(id);

	if (pg_atomic_read_u64(&event->id) != (uint64) id)
		return false;
	pg_read_barrier();
	copy->id = id;
	copy->time_ms = event->time_ms;
	copy->kind = event->kind;
	memcpy(copy->detail, event->detail, sizeof(copy->detail));
	pg_read_barrier();
	return pg_atomic_read_u64(&event->id) == (uint64) id;
}

/*
 * Copies the first available event after "since" and up to "last".  Returns its
 * id, or 0 if there is none.
 */
int64
pgraft_events_next(int64 since, int64 last, PgraftEventCopy *copy)
{
	int64 id;

	/* Read the entries after "last". */
	pg_read_barrier();
	for (id = Max(since, last - PGRAFT_EVENTS_MAX) + 1; id <= last; id++)
	{
		if (copy_event(id, copy))
			return id;
	}
	return 0;
}

/* From now on, the next event wakes this session. */
void
pgraft_events_arm(void)
{
	pgraft_watchers_add(pgraft_event_watchers());
	pg_memory_barrier();
}

/* Returns the name of an event kind in SQL. */
const char *
pgraft_event_kind_name(int64 kind)
{
	static const char *const names[] = PGRAFT_EVENT_NAMES;

	return names[kind > 0 && kind < (int64) lengthof(names) ? kind : 0];
}
