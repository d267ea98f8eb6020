/*
 * leader_lease.c
 *	  Whether this node holds the leader lease.
 *
 * The lease consists of two words on the status page: a term, and the
 * CLOCK_BOOTTIME at which the lease expires.  This is the only source of truth
 * for "is this node the leader".  If the worker crashes or hangs, nobody renews
 * the lease and it expires.
 *
 * The engine changes the words in this order: expiry to 0, new term, new
 * expiry.  A reader that sees the same term before and after it reads the
 * expiry therefore has a consistent pair.
 *
 * Threads: any; the functions only read memory.  Locks: none.
 */
#include "prelude.h"

#include "shmem/leader_lease.h"
#include "shmem/shared.h"

/* Reads a consistent pair.  Returns false if there is no lease. */
static bool
read_lease(int64 *term, int64 *expiry)
{
	PgraftStatus *status = pgraft_status();
	int64 term_after;

	*term = status->lease_term;
	pg_read_barrier();
	*expiry = status->lease_expiry_ns;
	pg_read_barrier();
	term_after = status->lease_term;
	return *term != 0 && *term == term_after && *expiry != 0;
}

/* Returns the term in which this node holds the lease now, or 0. */
int64
pgraft_leader_lease_term(void)
{
	int64 term;
	int64 expiry;

	if (!read_lease(&term, &expiry))
		return 0;
	return pgraft_boottime() < expiry ? term : 0;
}

/* Returns the time until the lease expires in nanoseconds, or 0. */
int64
pgraft_leader_lease_remaining(void)
{
	int64 term;
	int64 expiry;

	if (!read_lease(&term, &expiry))
		return 0;
	return Max(expiry - pgraft_boottime(), 0);
}

/*
 * Begins a linearizable read.  Returns false if this node does not hold the
 * lease.  The data read between this call and a pgraft_leader_read_end() that
 * returns true contains every write acknowledged before this call.
 */
bool
pgraft_leader_read_begin(PgraftLeaderRead *start)
{
	start->epoch = pgraft_worker_epoch();
	start->term = pgraft_leader_lease_term();
	return start->term != 0;
}

/* Returns true if the lease covered the whole read of this store generation. */
bool
pgraft_leader_read_end(const PgraftLeaderRead *start, int64 generation)
{
	/* Complete the reads before the lease is checked. */
	pg_memory_barrier();
	return pgraft_leader_lease_term() == start->term && pgraft_store_generation() == generation &&
		   pgraft_worker_epoch() == start->epoch;
}
