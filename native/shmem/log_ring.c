/*
 * log_ring.c
 *	  Passes log messages of the engine to the server log.
 *
 * Only the worker's main thread may call ereport().  So the threads of the JVM
 * write messages into a ring buffer, which the main thread empties between two
 * calls into the JVM.  The engine never waits for the log: if the buffer is
 * full, the message is dropped, and the number of dropped messages is logged
 * later.
 *
 * Threads: pgraft_log_put() runs on any thread of the worker,
 * pgraft_log_drain() on the main thread.  Locks: a mutex that is private to the
 * process and held for one copy.  A crashed thread may leave it locked, so the
 * main thread waits for a limited time.
 */
#include "prelude.h"

#include <pthread.h>
#include <time.h>

#include "shmem/log_ring.h"

#define RING_BYTES	(128 * 1024)
#define MESSAGE_MAX 8192

/* Precedes each message in the buffer. */
typedef struct MessageHeader
{
	int32 level;
	int32 len;
} MessageHeader;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static char ring[RING_BYTES];
static uint32 write_pos = 0; /* byte counters, modulo 2^32 */
static uint32 read_pos = 0;
static int dropped = 0;

static void
copy_in(const void *from, int len)
{
	Assert(write_pos - read_pos + len <= RING_BYTES);
	for (int i = 0; i < len; i++)
		/* NOLINTNEXTLINE(clang-analyzer-core.uninitialized.Assign): it cannot read the bytes of a struct */
		ring[write_pos++ % RING_BYTES] = ((const char *) from)[i];
}

static void
copy_out(void *to, int len)
{
	Assert(len >= 0 && len < MESSAGE_MAX && (uint32) len <= write_pos - read_pos);
	for (int i = 0; i < len; i++)
		((char *) to)[i] = ring[read_pos++ % RING_BYTES];
}

/* Adds a message with len bytes of UTF-8, truncated if it is too long. */
void
pgraft_log_put(int level, const char *text, int len)
{
	MessageHeader header = {level, Max(0, Min(len, MESSAGE_MAX - 1))};

	pthread_mutex_lock(&mutex);
	if (write_pos - read_pos + sizeof(header) + header.len <= RING_BYTES)
	{
		copy_in(&header, sizeof(header));
		copy_in(text, header.len);
	}
	else
		dropped++;
	pthread_mutex_unlock(&mutex);
}

/* Removes a message.  Returns false if there is none. */
static bool
dequeue(MessageHeader *header, char *text, int *lost)
{
	struct timespec until;
	bool found;

	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += 1;
	*lost = 0;
	if (pthread_mutex_timedlock(&mutex, &until) != 0)
		return false;
	found = write_pos != read_pos;
	if (found)
	{
		copy_out(header, sizeof(*header));
		copy_out(text, header->len);
		text[header->len] = '\0';
	}
	else
	{
		*lost = dropped;
		dropped = 0;
	}
	pthread_mutex_unlock(&mutex);
	return found;
}

/* Whether pgraft_log_drain() has something to write. */
bool
pgraft_log_is_pending(void)
{
	return write_pos != read_pos || dropped > 0;
}

/* Writes the messages to the server log. */
void
pgraft_log_drain(void)
{
	static char text[MESSAGE_MAX];
	MessageHeader header;
	int lost = 0;
	uint32 end = write_pos;

	/* Limit the loop, because the engine may log as fast as this. */
	while ((int32) (end - read_pos) > 0)
	{
		if (!dequeue(&header, text, &lost))
			break;
		/* pgraft.log_level has already filtered the messages. */
		ereport(header.level >= PGRAFT_LOG_WARNING ? WARNING : LOG, (errmsg_internal("pgraft: %s", text)));
	}
	if (write_pos == read_pos && dropped > 0)
		(void) dequeue(&header, text, &lost);
	if (lost > 0)
		ereport(WARNING, (errmsg("pgraft: %d log messages were dropped because the buffer was full", lost)));
}
