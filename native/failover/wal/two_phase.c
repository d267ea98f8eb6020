/*
 * two_phase.c
 *	  Files of prepared transactions at the start of recovery.
 *
 * After a rewind, a copy or a crash, pg_twophase can contain transactions that began
 * after the checkpoint at which recovery starts.  PostgreSQL removes these files, and
 * creates the transactions again from the WAL.  But PostgreSQL 17 and 18 compute a wrong
 * name, so the file stays.  Replay then skips the transaction because its file exists,
 * and a promotion loses it.
 *
 * Threads: the startup process.  Locks: XidGenLock.
 */
#include "prelude.h"

#include "access/transam.h"
#include "storage/fd.h"

#include "failover/wal/two_phase.h"

#define DIRECTORY "pg_twophase"

/* Since PostgreSQL 17, the name of a file is the transaction id with its epoch. */
#define NAME_LENGTH 16

/* Called after PostgreSQL has read the files, and before it replays the first record. */
void
pgraft_two_phase_remove_future(void)
{
	uint64 next = U64FromFullTransactionId(ReadNextFullTransactionId());
	DIR *directory = AllocateDir(DIRECTORY);
	struct dirent *entry;

	while ((entry = ReadDir(directory, DIRECTORY)) != NULL)
	{
		const char *name = entry->d_name;

		if (strlen(name) == NAME_LENGTH && strspn(name, "0123456789ABCDEF") == NAME_LENGTH &&
			strtoull(name, NULL, 16) >= next)
			(void) durable_unlink(psprintf(DIRECTORY "/%s", name), ERROR);
	}
	FreeDir(directory);
}
