/*
 * store_release.c
 *	  Releases replaced stores in sessions, including idle ones.
 *
 * A session keeps the store open between its reads. When the engine replaces
 * the store, it deletes the old files, but their disk space is free only after
 * the last process has closed them.
 *
 * An idle session does not run extension code, with one exception: PostgreSQL's
 * catch-up interrupt makes it process cache invalidations in an empty
 * transaction. The worker therefore sends this interrupt to every session that
 * has read the store. Each session checks at the end of every transaction
 * whether its store has been replaced.
 *
 * A session sets its bit before it reads the current generation, and the worker
 * reads the bits after the generation has changed. So either the session opens
 * the new store, or the worker finds the bit.
 *
 * Threads: a session's only thread, and the worker's main thread for
 * pgraft_store_release_request().  Locks: none.
 */
#include "prelude.h"

#include "access/xact.h"
#include "storage/procsignal.h"

#include "shmem/shared.h"
#include "shmem/watch.h"
#include "store/store_release.h"

/* ---------- sessions ---------- */

static void (*close_replaced)(void);

static void
at_transaction_end(XactEvent event, void *argument)
{
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
		close_replaced();
}

/*
 * Called once, before this session reads the store for the first time.  "close" closes
 * the store if it has been replaced.
 */
void
pgraft_store_release_begin(void (*close)(void))
{
	close_replaced = close;
	RegisterXactCallback(at_transaction_end, NULL);
	pgraft_watchers_add(pgraft_store_readers());
}

/* Called when this session ends. */
void
pgraft_store_release_end(void)
{
	pgraft_watchers_remove(pgraft_store_readers());
}

/* ---------- the worker ---------- */

static void
interrupt_session(int32 procno)
{
	int pid = ProcGlobal->allProcs[procno].pid;

	/* The interrupt is harmless if the process has ended or its slot was reused. */
	if (pid != 0)
		(void) SendProcSignal(pid, PROCSIG_CATCHUP_INTERRUPT, PGRAFT_ANY_PROCNO);
}

/* Asks the sessions to release their store if it has been replaced. */
void
pgraft_store_release_request(void)
{
	static int64 last_generation = -1; /* of this worker */
	int64 generation = pgraft_store_generation();

	if (generation == last_generation)
		return;
	last_generation = generation;
	pg_memory_barrier();
	pgraft_watchers_foreach(pgraft_store_readers(), interrupt_session);
}
