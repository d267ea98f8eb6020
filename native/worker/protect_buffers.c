/*
 * protect_buffers.c
 *	  Makes PostgreSQL's buffer pool inaccessible to the worker.
 *
 * The worker does not use the buffer pool. Without access to it, a faulty JVM
 * cannot corrupt data, so the server need not restart after a crash of the JVM.
 * The engine only reads which blocks the buffers contain (BufferPool.java).
 *
 * Threads: the worker's main thread, once.  Locks: none.
 */
#include "prelude.h"

#include <sys/mman.h>
#include <unistd.h>

#include "common/relpath.h"
#include "storage/buf_internals.h"
#include "storage/bufmgr.h"

#include "shmem/shared.h"
#include "worker/protect_buffers.h"

/* The protection of a huge page can only be changed as a whole. */
#define HUGE_PAGE ((uintptr_t) 2 * 1024 * 1024)

static bool
forbid(uintptr_t from, uintptr_t to, uintptr_t page)
{
	uintptr_t first = (from + page - 1) / page * page;
	uintptr_t last = to / page * page;

	return first >= last || mprotect((void *) first, last - first, PROT_NONE) == 0;
}

StaticAssertDecl(offsetof(BufferDesc, tag) == 0 && offsetof(BufferTag, forkNum) == 3 * sizeof(Oid) &&
					 sizeof(BufferTag) == 5 * sizeof(Oid),
				 "the engine expects another layout of a buffer descriptor");

static void
describe_buffers(void)
{
	pgraft_failover()->buffers = (PgraftBuffers) {.descriptors = (int64) BufferDescriptors,
												  .descriptor_size = sizeof(BufferDescPadded),
												  .count = NBuffers,
												  .block_size = BLCKSZ,
												  .segment_blocks = RELSEG_SIZE,
												  .tablespace_directory = TABLESPACE_VERSION_DIRECTORY};
}

void
pgraft_protect_buffers(void)
{
	uintptr_t from = (uintptr_t) BufferBlocks;
	uintptr_t to = from + (uintptr_t) NBuffers * BLCKSZ;

	describe_buffers();
	if (!forbid(from, to, (uintptr_t) sysconf(_SC_PAGESIZE)) && !forbid(from, to, HUGE_PAGE))
		ereport(LOG, (errmsg("could not protect the buffer pool from the pgraft worker: %m")));
}
