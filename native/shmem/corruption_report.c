/*
 * corruption_report.c
 *	  Requests a rebuild of the store after signs of corruption.
 *
 * LMDB pages have no checksums.  Corruption is found when a page is read: the
 * JVM crashes, or a session gets an error.  The worker then creates a file
 * named "suspect" next to the stores.  If the next engine finds this file, it
 * deletes the store and rebuilds it from snapshot and log, which have
 * checksums.  Otherwise the worker would read the same page and crash again.
 *
 * A session that finds corruption notifies the worker, which creates the file
 * and restarts.
 *
 * Threads: pgraft_corruption_note() runs on any thread of the worker, also in a
 * signal handler.  The other functions run on the main thread of their process.
 * Locks: none.
 */
#include "prelude.h"

#include <fcntl.h>
#include <unistd.h>

#include "guc.h"
#include "shmem/corruption_report.h"
#include "shmem/shared.h"

static char note_path[MAXPGPATH];

/* Called once by the worker, before the JVM is created. */
void
pgraft_corruption_prepare(void)
{
	snprintf(note_path, sizeof(note_path), "%s/store/suspect", pgraft_data_directory());
}

/* Creates the file.  Fails silently if there is no store yet. */
void
pgraft_corruption_note(void)
{
	int saved = errno;
	int fd = open(note_path, O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);

	if (fd >= 0)
		(void) close(fd);
	errno = saved;
}

/* Called by a session that found corruption in a store generation. */
void
pgraft_corruption_report(int64 generation)
{
	pg_atomic_write_u64(&pgraft_shared->corrupt_generation, (uint64) generation);
	pgraft_wake_worker();
}

/* Called by the worker: whether a session reported the current generation. */
bool
pgraft_corruption_reported(void)
{
	int64 generation = pgraft_store_generation();

	return generation != 0 && (uint64) generation == pg_atomic_read_u64(&pgraft_shared->corrupt_generation);
}
