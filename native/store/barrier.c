/*
 * barrier.c
 *	  Waits until this node has applied everything that the leader had applied.
 *
 * A read of this node's store after a barrier is linearizable: it contains
 * every write that was acknowledged before the barrier began.
 */
#include "prelude.h"

#include "shmem/request.h"
#include "store/barrier.h"

/* Gets the leader's revision, waits until this node has applied it, and returns it. */
int64
pgraft_barrier(void)
{
	StringInfoData request;
	PgraftResponse response;
	int64 revision;

	pgraft_wire_begin(&request, PGRAFT_OP_BARRIER);
	response = pgraft_call(&request, 0);
	revision = pgraft_wire_get_i64(&response);
	(void) pgraft_wire_get_i64(&response); /* index */
	pgraft_wire_close(&response);
	pfree(request.data);
	return revision;
}
