/*
 * checkpoint.c
 *	  Checkpoints that leave the disk usable for clients.
 *
 * A fast checkpoint puts all dirty buffers into the queue of the disk, and commits wait behind
 * them.  A spread one takes minutes even on an idle disk.  So before the command CHECKPOINT, and
 * before its own checkpoints, pgraft writes the buffers itself: a few at a time, and the next ones
 * when the disk has taken them.  The disk sets the pace, and its queue stays short.  Each further
 * pass writes what sessions have dirtied meanwhile.  The fast checkpoint then has little to do.
 *
 * Durability does not depend on this.  The checkpoint still flushes all files.
 *
 * Threads: a session, or a background worker.  Locks: that of one buffer at a time,
 * as in the background writer.  None is held during the wait for the disk.
 */
#include "prelude.h"

#include <fcntl.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_authid.h"
#include "common/relpath.h"
#include "postmaster/bgwriter.h"
#include "replication/walreceiver.h"
#include "storage/buf_internals.h"
#include "storage/bufmgr.h"
#include "storage/fd.h"
#include "tcop/tcopprot.h"
#include "utils/acl.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "failover/background/checkpoint.h"
#include "failover/background/short_worker.h"
#include "shmem/shared.h"

/* A basic cloud disk writes so many buffers in a third of a second. */
#define DIRTY_BUFFERS_MAX 1000

/* A commit waits behind at most so many buffers. */
#define BATCH_BUFFERS 32

/* Neighbors need only one operation of the disk, so buffers are sorted.  This many take 6 MB. */
#define SORTED_BUFFERS (256 * 1024)

/* After these times, the checkpoint writes the rest.  See the limits in OwnServer.java and HandOverDecision.java. */
#define SESSION_LIMIT_NS (120 * PGRAFT_NS_PER_S)
#define WORKER_LIMIT_NS	 (35 * PGRAFT_NS_PER_S)

/* Only a shutdown writes the buffers of unlogged tables. */
#define NEEDS_WRITE (BM_DIRTY | BM_PERMANENT)

#if PG_VERSION_NUM >= 160000
#define RELATION(tag) BufTagGetRelFileLocator(tag)
#else
#define RELATION(tag) ((tag)->rnode)
#endif

#if PG_VERSION_NUM >= 190000
#define WRITE_LOCK BUFFER_LOCK_SHARE_EXCLUSIVE
#else
#define WRITE_LOCK BUFFER_LOCK_SHARE
#endif

typedef struct DirtyBuffer
{
	BufferTag tag;
	int number;
} DirtyBuffer;

/* The process that prepares a requested checkpoint; NULL if there is none. */
static BackgroundWorkerHandle *writer = NULL;

PGDLLEXPORT void pgraft_checkpoint_main(Datum argument);

/* An estimate is enough, so this takes no lock.  The width of the state depends on the release. */
static bool
has_flags(int number, uint64 flags)
{
	return (GetBufferDescriptor(number)->state.value & flags) == flags;
}

static int
count_buffers(uint64 flags, int limit)
{
	int dirty = 0;

	for (int i = 0; i < NBuffers && dirty < limit; i++)
		dirty += has_flags(i, flags);
	return dirty;
}

/* Whether clients could notice a fast checkpoint or a shutdown now. */
bool
pgraft_checkpoint_is_large(void)
{
	return count_buffers(BM_DIRTY, DIRTY_BUFFERS_MAX + 1) > DIRTY_BUFFERS_MAX;
}

/* The block number is the last field of a tag. */
static int
compare_forks(const BufferTag *a, const BufferTag *b)
{
	return memcmp(a, b, offsetof(BufferTag, blockNum));
}

static int
compare_blocks(const void *first, const void *second)
{
	const BufferTag *a = &((const DirtyBuffer *) first)->tag;
	const BufferTag *b = &((const DirtyBuffer *) second)->tag;
	int order = compare_forks(a, b);

	return order != 0 ? order : (a->blockNum > b->blockNum) - (a->blockNum < b->blockNum);
}

static bool
is_same_file(const BufferTag *a, const BufferTag *b)
{
	return compare_forks(a, b) == 0 && a->blockNum / RELSEG_SIZE == b->blockNum / RELSEG_SIZE;
}

/* Passes a buffer to the operating system.  Returns false if it is clean by now, or has another block. */
static bool
write_buffer(const DirtyBuffer *dirty)
{
	Buffer buffer = dirty->number + 1;

	if (!has_flags(dirty->number, NEEDS_WRITE) ||
		!ReadRecentBuffer(RELATION(&dirty->tag), dirty->tag.forkNum, dirty->tag.blockNum, buffer))
		return false;
	LockBuffer(buffer, WRITE_LOCK);
	FlushOneBuffer(buffer);
	UnlockReleaseBuffer(buffer);
	return true;
}

static void
find_file(const BufferTag *tag, char path[MAXPGPATH])
{
#if PG_VERSION_NUM >= 180000
	size_t length = strlcpy(path, relpathperm(RELATION(tag), tag->forkNum).str, MAXPGPATH);
#else
	char *first_segment = relpathperm(RELATION(tag), tag->forkNum);
	size_t length = strlcpy(path, first_segment, MAXPGPATH);

	pfree(first_segment);
#endif
	if (tag->blockNum >= RELSEG_SIZE)
		snprintf(path + length, MAXPGPATH - length, ".%u", tag->blockNum / RELSEG_SIZE);
}

/* Waits until the disk has taken a range of blocks of one file. */
static void
await_disk(const BufferTag *first, BlockNumber last)
{
	char path[MAXPGPATH];
	int file;

	find_file(first, path);
	file = OpenTransientFile(path, O_RDWR);
	if (file < 0 && errno == ENOENT)
		return; /* the table was dropped */
	if (file < 0)
		ereport(ERROR, (errcode_for_file_access(), errmsg("could not open file \"%s\": %m", path)));
	pgstat_report_wait_start(WAIT_EVENT_DATA_FILE_FLUSH);
	/* Linux can report a failed write only once.  The checkpoint would then take lost data for written. */
	if (sync_file_range(file, (off_t) (first->blockNum % RELSEG_SIZE) * BLCKSZ,
						(off_t) (last - first->blockNum + 1) * BLCKSZ,
						SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) != 0 &&
		errno != ENOSYS)
		ereport(data_sync_elevel(ERROR), (errcode_for_file_access(), errmsg("could not write file \"%s\": %m", path)));
	pgstat_report_wait_end();
	if (CloseTransientFile(file) != 0)
		ereport(data_sync_elevel(ERROR), (errcode_for_file_access(), errmsg("could not close file \"%s\": %m", path)));
}

/* Writes the first of the sorted buffers, and returns their number. */
static int
write_batch(const DirtyBuffer *buffers, int count)
{
	int taken = 0;
	bool written = false;

	while (taken < Min(count, BATCH_BUFFERS) && is_same_file(&buffers[0].tag, &buffers[taken].tag))
		written |= write_buffer(&buffers[taken++]);
	/* The tags were read without locks.  Only a write shows that this one names a file. */
	if (written)
		await_disk(&buffers[0].tag, buffers[taken - 1].tag.blockNum);
	return taken;
}

static void
write_pass(int64 deadline_ns)
{
	DirtyBuffer *buffers = palloc(Min(NBuffers, SORTED_BUFFERS) * sizeof(DirtyBuffer));

	for (int next = 0; next < NBuffers;)
	{
		int count = 0;

		for (; next < NBuffers && count < SORTED_BUFFERS; next++)
			if (has_flags(next, NEEDS_WRITE))
				buffers[count++] = (DirtyBuffer) {GetBufferDescriptor(next)->tag, next};
		qsort(buffers, count, sizeof(DirtyBuffer), compare_blocks);
		for (int done = 0; done < count && pgraft_boottime() < deadline_ns;)
		{
			CHECK_FOR_INTERRUPTS();
			done += write_batch(buffers + done, count - done);
		}
	}
	pfree(buffers);
}

/* Writes dirty buffers until few remain, or sessions dirty them about as fast. */
static void
write_passes(int64 limit_ns)
{
	int64 deadline_ns = pgraft_boottime() + limit_ns;
	int dirty = count_buffers(NEEDS_WRITE, NBuffers);
	int before = PG_INT32_MAX;

	while (enableFsync && dirty > DIRTY_BUFFERS_MAX && dirty < before - before / 10)
	{
		write_pass(deadline_ns);
		before = dirty;
		dirty = count_buffers(NEEDS_WRITE, NBuffers);
	}
}

/* Called in a session before its CHECKPOINT.  Blocks; can be canceled. */
void
pgraft_checkpoint_prepare(const CheckPointStmt *statement)
{
#if PG_VERSION_NUM >= 190000
	/* With options, the user has chosen the speed. */
	if (statement->options != NIL)
		return;
#endif
	/* Without a primary, as in the pause of an upgrade, no commit needs the disk. */
	if (has_privs_of_role(GetUserId(), ROLE_PG_CHECKPOINT) && (!RecoveryInProgress() || WalRcvStreaming()))
		write_passes(SESSION_LIMIT_NS);
}

void
pgraft_checkpoint_main(Datum argument)
{
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	/* Only a connected process is asked to close the files of dropped databases. */
	BackgroundWorkerInitializeConnection(NULL, NULL, 0);
#if PG_VERSION_NUM >= 170000
	TransactionTimeout = 0;
#endif
	/* After an error, the end of the transaction releases the buffer. */
	StartTransactionCommand();
	write_passes(WORKER_LIMIT_NS);
	CommitTransactionCommand();
}

/* Requests a checkpoint that begins later than this call.  Does not wait.  Called on the worker's main thread. */
void
pgraft_checkpoint_request(void)
{
	MemoryContext previous = MemoryContextSwitchTo(TopMemoryContext);

	/* A server that is being stopped has only seconds. */
	if (writer == NULL && pgraft_failover()->stopping == 0 && pgraft_checkpoint_is_large())
		(void) pgraft_short_worker_start("pgraft checkpoint", "pgraft_checkpoint_main", 0, &writer);
	if (writer == NULL)
		RequestCheckpoint(PGRAFT_CHECKPOINT_AT_ONCE);
	MemoryContextSwitchTo(previous);
}

/* Called in each round of the worker.  The checkpoint also follows if its preparation has failed. */
void
pgraft_checkpoint_round(void)
{
	pid_t pid;

	if (writer == NULL || GetBackgroundWorkerPid(writer, &pid) != BGWH_STOPPED)
		return;
	pfree(writer);
	writer = NULL;
	RequestCheckpoint(PGRAFT_CHECKPOINT_AT_ONCE);
}
