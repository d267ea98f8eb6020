/*
 * limits.c
 *	  Settings that a standby needs at least as high as the primary.
 *
 * The WAL and the control file contain the minimum.  Each server starts as a standby,
 * so it raises its own values to this minimum.  A primary normally writes the values
 * with which it runs, so the minimum could never decrease.  With pgraft, it writes the
 * values of its configuration files if they are lower.  Each server can then restart
 * with them.
 *
 * Until the primary has restarted, too, it can use more than this minimum, for example
 * more prepared transactions.  Replay then fails on a standby that has the lower value,
 * and the next attempt (recovery.c) uses a higher one.
 *
 * Threads: the postmaster during the start, the startup process, and the worker's main
 * thread.  Locks: ControlFileLock, and those for writing WAL.
 */
#include "prelude.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/twophase.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xloginsert.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "replication/walsender.h"
#include "storage/fd.h"

#include "failover/background/checkpoint.h"
#include "failover/settings/small_file.h"
#include "failover/settings/config_files.h"
#include "failover/settings/limits.h"
#include "failover/settings/overrides.h"
#include "failover/settings/settings.h"
#include "failover/settings/work_directory.h"
#include "shmem/shared.h"

/* The values for the next start, after replay has failed. */
#define NEEDED_FILE PGRAFT_WORK_DIRECTORY "/limits"

/* Each failure multiplies a value, within these bounds. */
#define NEEDED_FACTOR 4
#define NEEDED_MIN	  64
#define NEEDED_MAX	  16384

typedef struct Limit
{
	const char *name;
	int *value;
	size_t offset;		 /* of the minimum in the control file */
	int least;			 /* see settings.c */
	const char *failure; /* PostgreSQL's error if replay needs more, or NULL */
} Limit;

static const Limit limits[] = {
	{"max_connections", &MaxConnections, offsetof(ControlFileData, MaxConnections), 0, "too many KnownAssignedXids"},
	{"max_worker_processes", &max_worker_processes, offsetof(ControlFileData, max_worker_processes), PGRAFT_WORKERS_MIN,
	 NULL},
	{"max_wal_senders", &max_wal_senders, offsetof(ControlFileData, max_wal_senders), PGRAFT_CONNECTIONS_MIN, NULL},
	{"max_prepared_transactions", &max_prepared_xacts, offsetof(ControlFileData, max_prepared_xacts), 0,
	 "maximum number of prepared transactions reached"},
	{"max_locks_per_transaction", &max_locks_per_xact, offsetof(ControlFileData, max_locks_per_xact), 0,
	 "out of shared memory"},
};

#define LIMITS ((int) lengthof(limits))

static int *
minimum_in(ControlFileData *control, int limit)
{
	return (int *) ((char *) control + limits[limit].offset);
}

static ControlFileData *
read_control_file(void)
{
	bool valid;
	ControlFileData *control = get_controlfile(DataDir, &valid);

	if (!valid)
		ereport(ERROR, (errcode(ERRCODE_DATA_CORRUPTED),
						errmsg("calculated CRC checksum does not match value stored in file")));
	return control;
}

/* ---------- standby ---------- */

static void
raise_to(int limit, int value, const char *reason, const char *hint)
{
	if (*limits[limit].value >= value)
		return;
	ereport(LOG, (errmsg("using %s = %d instead of %d, because %s", limits[limit].name, value, *limits[limit].value,
						 reason)));
	pgraft_override(limits[limit].name, psprintf("%d", value), reason, hint);
}

/* The file applies to one start only.  If it is lost, replay fails once more. */
static bool
take_needed(int *needed)
{
	ssize_t length = IsPostmasterEnvironment ? pgraft_file_read(NEEDED_FILE, needed, LIMITS * sizeof(int)) : -1;

	if (length >= 0)
		(void) unlink(NEEDED_FILE);
	return length == (ssize_t) (LIMITS * sizeof(int));
}

/* Called while the library is preloaded, before the size of shared memory is known. */
void
pgraft_limits_raise(void)
{
	ControlFileData *control = read_control_file();
	int needed[LIMITS];
	bool failed = take_needed(needed);

	for (int i = 0; i < LIMITS; i++)
	{
		raise_to(i, *minimum_in(control, i), "the primary allowed no less when this server started",
				 "Set the same value on all servers with pgraft_config_set(), and run pgraft_restart().");
		if (failed && limits[i].failure != NULL)
			raise_to(i, Min(needed[i], NEEDED_MAX), "replay has failed with less",
					 "The primary has used more than the configured value. Increase it on all servers, "
					 "or restart this server when that is no longer needed.");
	}
	pfree(control);
}

/* Whether this server can replay the WAL of a primary that has raised its settings. */
bool
pgraft_limits_suffice(void)
{
	ControlFileData *control = read_control_file();
	bool suffice = true;

	for (int i = 0; i < LIMITS; i++)
		suffice &= *limits[i].value >= *minimum_in(control, i);
	pfree(control);
	return suffice;
}

/* Called with the error with which the startup process ends. */
void
pgraft_limits_see_failure(const ErrorData *message)
{
	int needed[LIMITS];
	bool found = false;

	for (int i = 0; i < LIMITS; i++)
	{
		needed[i] = *limits[i].value;
		if (limits[i].failure == NULL || message->message_id == NULL ||
			strcmp(message->message_id, limits[i].failure) != 0)
			continue;
		needed[i] = Max(Min(needed[i], NEEDED_MAX) * NEEDED_FACTOR, NEEDED_MIN);
		found = true;
	}
	if (found)
		(void) pgraft_work_directory_write(NEEDED_FILE, needed, sizeof(needed), NULL);
}

/* ---------- primary ---------- */

/* Finds the minimum for the standbys.  Returns false if the files contain errors. */
static bool
find_wanted(int *wanted)
{
	ConfigVariable *settings;

	if (!pgraft_config_current(&settings, false))
		return false;
	for (int i = 0; i < LIMITS; i++)
	{
		const char *text = pgraft_override_argument(limits[i].name);
		int configured = pgraft_settings_default_number(limits[i].name);

		if (text == NULL)
			text = pgraft_settings_find(settings, limits[i].name);
		if (text != NULL && !parse_int(text, &configured, 0, NULL))
			return false;
		wanted[i] = Min(*limits[i].value, Max(configured, limits[i].least));
	}
	return true;
}

/*
 * At the end of recovery, the startup process writes its values as the minimum.  So this
 * lowers them to the configured ones.  Otherwise each switchover would raise the minimum
 * again.  The startup process no longer needs them, and other processes keep their values.
 */
void
pgraft_limits_end_of_recovery(void)
{
	int wanted[LIMITS];

	Assert(AmStartupProcess());
	if (find_wanted(wanted))
		for (int i = 0; i < LIMITS; i++)
			*limits[i].value = wanted[i];
}

static void
write_record(const ControlFileData *control)
{
	xl_parameter_change record = {.MaxConnections = control->MaxConnections,
								  .max_worker_processes = control->max_worker_processes,
								  .max_wal_senders = control->max_wal_senders,
								  .max_prepared_xacts = control->max_prepared_xacts,
								  .max_locks_per_xact = control->max_locks_per_xact,
								  .wal_level = control->wal_level,
								  .wal_log_hints = control->wal_log_hints,
								  .track_commit_timestamp = control->track_commit_timestamp};

	XLogBeginInsert();
	XLogRegisterData((char *) &record, sizeof(record));
	(void) XLogInsert(RM_XLOG_ID, XLOG_PARAMETER_CHANGE);
}

/*
 * Publishes how far a standby must replay before it can restart with the lower limits: beyond
 * a checkpoint after the last change.  After a promotion, the first checkpoint would take minutes.
 */
static void
publish_position(const ControlFileData *control, bool lowered, bool changed)
{
	static XLogRecPtr requested = InvalidXLogRecPtr;

	if (changed || (lowered && requested == InvalidXLogRecPtr))
	{
		requested = GetXLogInsertRecPtr();
		pgraft_checkpoint_request();
	}
	pgraft_failover()->maintenance.limits_wal = !lowered ? 0 :
												control->checkPointCopy.redo >= requested ?
														   (int64) control->checkPoint + 1 :
														   PG_INT64_MAX;
}

/*
 * Writes another minimum if the configuration files have changed.  Called once per second
 * on the primary.
 *
 * The checkpoint flushes the record and writes the control file, so the worker does not
 * wait for a disk.  After it, standbys that restart do not replay an earlier minimum again.
 */
void
pgraft_limits_announce(int64 unused)
{
	static ControlFileData *shared = NULL;
	ControlFileData next;
	int wanted[LIMITS];
	bool found = true;
	bool changed = false;
	bool lowered = false;

	if (shared == NULL)
		shared = ShmemInitStruct("Control File", sizeof(ControlFileData), &found);
	if (!found)
		elog(WARNING, "could not find the control file in shared memory, so limits cannot be lowered");
	/* The checkpointer holds the lock while it writes the file. */
	if (shared->system_identifier != GetSystemIdentifier() || !find_wanted(wanted) ||
		!LWLockConditionalAcquire(ControlFileLock, LW_EXCLUSIVE))
		return;
	for (int i = 0; i < LIMITS; i++)
	{
		changed |= *minimum_in(shared, i) != wanted[i];
		lowered |= wanted[i] < *limits[i].value;
		*minimum_in(shared, i) = wanted[i];
	}
	next = *shared;
	LWLockRelease(ControlFileLock);
	if (changed)
		write_record(&next);
	publish_position(&next, lowered, changed);
	if (!changed)
		return;
	ereport(LOG, (errmsg("the standbys can now restart with the limits in this server's configuration files"),
				  errdetail("They need at least max_connections = %d, max_worker_processes = %d, max_wal_senders = %d, "
							"max_prepared_transactions = %d and max_locks_per_transaction = %d.",
							wanted[0], wanted[1], wanted[2], wanted[3], wanted[4])));
}
