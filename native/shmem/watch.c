/*
 * watch.c
 *	  Wakes sessions that wait for changes of the store or for events.
 *
 * A session that waits for a change of the store sets its bit in a bitmap of
 * processes and the word "watched", checks the store again, and sleeps.  After
 * each applied log entry the engine checks "watched".  If it is set, the engine
 * sets "store_changed" and wakes the worker, which clears both words and the
 * bitmap and wakes the sessions.  No change is missed: either the session finds
 * it in the store, or the engine finds "watched" set.  Without waiting
 * sessions, an entry costs one read of one word.
 *
 * Events (events.c) have a bitmap, too, but need no words: events are rare, so
 * their writer checks the bitmap each time.
 *
 * A session that stopped waiting may leave its bit set.  Its process is then
 * woken once without need.
 *
 * Threads: the session's only thread sets its bit; the worker's main thread
 * wakes the sessions that watch the store; the thread that writes an event
 * wakes those that wait for events.  Locks: none.
 */
#include "prelude.h"

#include "port/pg_bitutils.h"

#include "shmem/shared.h"
#include "shmem/watch.h"

/* Sets this process's bit.  Has full barrier semantics. */
void
pgraft_watchers_add(pg_atomic_uint64 *watchers)
{
	uint32 me = (uint32) PGRAFT_MY_PROCNO;

	if (me / 64 < pgraft_shared->nwatch)
		pg_atomic_fetch_or_u64(watchers + me / 64, UINT64CONST(1) << (me % 64));
}

/* Clears this process's bit. */
void
pgraft_watchers_remove(pg_atomic_uint64 *watchers)
{
	uint32 me = (uint32) PGRAFT_MY_PROCNO;

	if (me / 64 < pgraft_shared->nwatch)
		pg_atomic_fetch_and_u64(watchers + me / 64, ~(UINT64CONST(1) << (me % 64)));
}

/* Calls callback() for each set bit.  "first" is the procno of the lowest bit. */
static void
for_each_bit(uint64 bits, int32 first, void (*callback)(int32 procno))
{
	for (; bits != 0; bits &= bits - 1)
		callback(first + pg_rightmost_one_pos64(bits));
}

/* Clears the bitmap and wakes the processes in it. */
void
pgraft_watchers_wake(pg_atomic_uint64 *watchers)
{
	for (uint32 i = 0; i < pgraft_shared->nwatch; i++)
		for_each_bit(pg_atomic_exchange_u64(watchers + i, 0), (int32) (i * 64), pgraft_set_latch_of);
}

/* Calls callback() for each process in the bitmap, without clearing it. */
void
pgraft_watchers_foreach(pg_atomic_uint64 *watchers, void (*callback)(int32 procno))
{
	for (uint32 i = 0; i < pgraft_shared->nwatch; i++)
		for_each_bit(pg_atomic_read_u64(watchers + i), (int32) (i * 64), callback);
}

/* From now on, the next change of the store wakes this session. */
void
pgraft_watch_arm(void)
{
	pgraft_watchers_add(pgraft_watchers());
	pg_atomic_write_u64(&pgraft_shared->watched, 1);
	pg_memory_barrier();
}

/* Wakes the sessions that watch the store, if it has changed. */
void
pgraft_watch_wake(void)
{
	if (pg_atomic_read_u64(&pgraft_shared->store_changed) == 0)
		return;
	pg_atomic_write_u64(&pgraft_shared->store_changed, 0);
	pg_atomic_write_u64(&pgraft_shared->watched, 0);
	/*
	 * A session that arms after this point sets "watched" again; one that armed
	 * before is woken below.
	 */
	pg_memory_barrier();
	pgraft_watchers_wake(pgraft_watchers());
}
