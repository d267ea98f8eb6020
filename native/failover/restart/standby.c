/*
 * standby.c
 *	  Starts the server as a standby.
 *
 * Servers with the same system identifier can have different data, for example
 * after a virtual machine was cloned.  Such a server was a primary, and has
 * written WAL that no other server has.  So each start records whether the server
 * was a primary, until it streams from another one.  The record identifies the
 * WAL.  Only copies of the same stopped server have the same one.
 *
 * It is the content of standby.signal, because PostgreSQL removes this file when
 * it promotes the server.
 *
 * Before there is a cluster, an existing standby continues to follow the primary that
 * its configuration files name.
 *
 * Threads: the postmaster during the start, the WAL receiver, and the worker's main
 * thread for pgraft_standby_own_primary().  Locks: none.
 */
#include "prelude.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "storage/fd.h"
#include "utils/memutils.h"

#include "failover/settings/guard.h"
#include "failover/restart/standby.h"
#include "shmem/shared.h"

/* primary_conninfo and primary_slot_name in the configuration files */
static const char *configured_primary = "";
static const char *configured_slot = "";

/* Called while the library is preloaded, before receiver.c replaces the settings. */
void
pgraft_standby_install(void)
{
	configured_primary = MemoryContextStrdup(TopMemoryContext, PrimaryConnInfo);
	configured_slot = MemoryContextStrdup(TopMemoryContext, PrimarySlotName);
}

/*
 * Returns the connection string of the primary that this server followed without
 * pgraft, or NULL.  The setting can also remain on a server that was promoted later,
 * and that one has WAL of its own.
 */
const char *
pgraft_standby_own_primary(void)
{
	return pgraft_failover()->own_wal == 0 && configured_primary[0] != '\0' ? configured_primary : NULL;
}

/* Returns the name of its slot there; empty if it uses none. */
const char *
pgraft_standby_own_slot(void)
{
	return configured_slot;
}

static void
fail(void)
{
	ereport(FATAL, (errcode_for_file_access(), errmsg("could not write file \"%s\": %m", STANDBY_SIGNAL_FILE)));
}

/* Replaces the content of the file, which is empty for 0.  Later versions read it, so never change the format. */
static void
record(int file, int64 own_wal)
{
	char text[32];
	int length = own_wal == 0 ? 0 : snprintf(text, sizeof(text), INT64_FORMAT, own_wal);

	if (ftruncate(file, 0) != 0 || pg_pwrite(file, text, length, 0) != length)
		fail();
}

static int64
find_own_wal(int64 recorded)
{
	bool valid;
	ControlFileData *control = get_controlfile(DataDir, &valid);
	DBState state = control->state;
	int64 own_wal = (int64) control->crc + 1;

	pfree(control);
	/* The control file of a base backup describes the server from which it was taken. */
	if (pgraft_guard_is_base_backup())
		return 0;
	/* Since its last start, the server was a standby. */
	if (state == DB_SHUTDOWNED_IN_RECOVERY || state == DB_IN_ARCHIVE_RECOVERY)
		return recorded;
	return own_wal;
}

/* Makes PostgreSQL start as a standby.  Called before it reads the control file. */
void
pgraft_standby_start(void)
{
	char text[32] = "";
	int file = BasicOpenFile(STANDBY_SIGNAL_FILE, O_RDWR | O_CREAT);
	int64 recorded;
	int64 own_wal;

	if (file < 0 || read(file, text, sizeof(text) - 1) < 0)
		fail();
	recorded = strtoll(text, NULL, 10);
	own_wal = find_own_wal(recorded);
	if (own_wal != recorded)
		record(file, own_wal);
	if (pg_fsync(file) != 0 || close(file) != 0)
		fail();
	fsync_fname(DataDir, true);
	pgraft_failover()->own_wal = own_wal;
}

/* Called before the server streams from a primary that has all of its WAL. */
void
pgraft_standby_follows(void)
{
	int file;

	if (pgraft_failover()->own_wal == 0)
		return;
	file = BasicOpenFile(STANDBY_SIGNAL_FILE, O_RDWR | O_CREAT);
	if (file < 0)
		fail();
	record(file, 0);
	if (pg_fsync(file) != 0 || close(file) != 0)
		fail();
	pgraft_failover()->own_wal = 0;
}
