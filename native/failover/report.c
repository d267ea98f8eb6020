/*
 * report.c
 *	  Describes the server to the engine: its role, its WAL, and what it cannot solve alone.
 *
 * Threads: the worker's main thread.  Locks: none; see also slots.c.
 */
#include "prelude.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "replication/walreceiver.h"
#include "storage/fd.h"

#include "failover/report.h"
#include "failover/restart/recovery.h"
#include "failover/restart/start_check.h"
#include "failover/settings/config_files.h"
#include "failover/settings/guard.h"
#include "failover/status_columns.h"
#include "failover/wal/delay.h"
#include "failover/wal/logical_slots.h"
#include "failover/wal/receiver.h"
#include "failover/wal/replay.h"
#include "failover/wal/slots.h"

/* Returns the start of the oldest WAL file.  Reads the directory only after files were removed. */
static int64
oldest_wal(void)
{
	static XLogSegNo removed = PG_UINT64_MAX;
	static XLogSegNo oldest;
	DIR *directory;
	struct dirent *file;

	if (removed == XLogGetLastRemovedSegno())
		return (int64) (oldest * wal_segment_size);
	removed = XLogGetLastRemovedSegno();
	oldest = PG_UINT64_MAX;
	directory = AllocateDir(XLOGDIR);
	while ((file = ReadDirExtended(directory, XLOGDIR, LOG)) != NULL)
	{
		TimeLineID timeline;
		XLogSegNo segment;

		if (!IsXLogFileName(file->d_name))
			continue;
		XLogFromFileName(file->d_name, &timeline, &segment, wal_segment_size);
		oldest = Min(oldest, segment);
	}
	FreeDir(directory);
	/* The file may still be there, because it is removed a moment later. */
	if (removed != 0)
		oldest = Max(oldest, removed + 1);
	return (int64) (oldest * wal_segment_size);
}

/*
 * Checks the configuration files for the next reload or start.  After a syntax error or
 * an unknown name, PostgreSQL ignores all settings, and a new primary could not change
 * its quorum; see quorum.c.
 */
static PgraftServerProblem
find_config_problem(bool at_once)
{
	ConfigVariable *settings;

	if (!pgraft_config_current(&settings, at_once))
		return PGRAFT_PROBLEM_INVALID_FILES;
	for (ConfigVariable *setting = settings; setting != NULL; setting = setting->next)
		if (strchr(setting->name, '.') == NULL && GetConfigOptionFlags(setting->name, true) == 0 &&
			GetConfigOption(setting->name, true, false) == NULL)
			return PGRAFT_PROBLEM_INVALID_FILES;
	if (!pgraft_guard_accepts(settings))
		return PGRAFT_PROBLEM_NO_FAILOVER;
	return pgraft_start_check_has_failed(settings) ? PGRAFT_PROBLEM_PREVENTS_START : PGRAFT_PROBLEM_NONE;
}

/* Checks the configuration files once per second, and when a trial start has ended. */
PgraftServerProblem
pgraft_find_problem(bool standby, bool restarting)
{
	static int64 due = 0;
	static PgraftServerProblem found = PGRAFT_PROBLEM_NONE;
	bool tried = pgraft_start_check_round(restarting);

	if (tried || pgraft_boottime() > due)
	{
		PgraftServerProblem before = found;

		/* The cache notices new or empty files only after seconds.  A restart must not rely on it. */
		found = find_config_problem(tried || restarting);
		due = pgraft_boottime() + PGRAFT_NS_PER_S;
		if (found == PGRAFT_PROBLEM_INVALID_FILES && before != found)
			ereport(
				WARNING,
				(errcode(ERRCODE_CONFIG_FILE_ERROR), errmsg("the configuration files contain errors"),
				 errdetail("Until they are corrected, this server cannot work as a new primary, and does not restart."),
				 errhint("The view pg_file_settings shows the errors.")));
		if (found == PGRAFT_PROBLEM_NO_FAILOVER && before != found)
			ereport(WARNING,
					(errcode(ERRCODE_CONFIG_FILE_ERROR), errmsg("the configuration files turn off pgraft or failover"),
					 errdetail("This server is a member of a cluster, and would not start again."),
					 errhint("Add pgraft to shared_preload_libraries, and set pgraft.failover = on.")));
	}
	if (found != PGRAFT_PROBLEM_NONE)
		return found;
	if (standby && pgraft_delay_needs_restart())
		return PGRAFT_PROBLEM_FORKED;
	return standby && pgraft_replay_needs_restart() ? PGRAFT_PROBLEM_LOW_LIMITS : PGRAFT_PROBLEM_NONE;
}

/*
 * Returns the end of a record that a crash cannot remove, or InvalidXLogRecPtr.
 * PostgreSQL flushes and sends WAL up to the end of a record or of a page.  In
 * the second case, the record can be incomplete.
 */
static XLogRecPtr
flushed_record(bool standby, TimeLineID timeline, XLogRecPtr replayed)
{
	TimeLineID flushed_timeline;
	XLogRecPtr flushed = standby ? GetWalRcvFlushRecPtr(NULL, &flushed_timeline) : GetFlushRecPtr(&flushed_timeline);

	/* A delayed standby can remove WAL that it has not replayed; see delay.c. */
	if (flushed_timeline != timeline || flushed % XLOG_BLCKSZ == 0 || pgraft_delay_is_used())
		flushed = InvalidXLogRecPtr;
	return standby ? Max(flushed, replayed) : flushed;
}

/* "complete" is false if a file is missing. */
void
pgraft_report(PgraftFailover *failover, bool standby, bool complete)
{
	TimeLineID timeline;
	XLogRecPtr end;
	int64 flushed;
	int64 waited = PGRAFT_READ(failover->waited_epoch);
	bool failed = pgraft_recovery_has_failed();

	/* A server that ends its recovery has stopped streaming, so it keeps every promise. */
	if (failover->promoting != 0 && !WalRcvRunning())
		waited = PG_INT64_MAX;
	/*
	 * Everything was replayed before the WAL receiver waited.  In the other
	 * order, an election could use an end that is not final.
	 */
	pg_memory_barrier();
	if (standby)
		end = GetXLogReplayRecPtr(&timeline);
	else
	{
		end = GetXLogInsertRecPtr();
		timeline = GetWALInsertionTimeLine();
	}
	if (failed && timeline == 0)
		timeline = pgraft_recovery_timeline();
	/* A primary becomes a standby only by a restart, and keeps its timeline until then. */
	Assert(failover->role != PGRAFT_SERVER_PRIMARY ||
		   (!standby && failover->timeline == timeline && (XLogRecPtr) failover->wal_end <= end));
	/* FailoverPage.report() is the reader.  The number is already odd if the last worker has crashed here. */
	failover->report_sequence |= 1;
	pg_write_barrier();
	if (!standby && failover->role != PGRAFT_SERVER_PRIMARY)
		failover->first_record = (int64) GetFlushRecPtr(NULL);
	failover->role = failed ? PGRAFT_SERVER_FAILED : standby ? PGRAFT_SERVER_STANDBY : PGRAFT_SERVER_PRIMARY;
	failover->promotable = !failed && complete && (!standby || pgraft_replay_is_consistent());
	failover->replaying = !failed && standby && pgraft_replay_is_active();
	failover->system_id = (int64) GetSystemIdentifier();
	failover->timeline = timeline;
	failover->wal_end = (int64) end;
	flushed = (int64) flushed_record(standby, timeline, end);
	failover->flushed_wal = Max(failover->flushed_wal, flushed);
	pgraft_replay_report();
	failover->kept_promise = waited;
	failover->oldest_wal = oldest_wal();
	failover->receiving = standby && pgraft_receiver_hears();
	failover->worked |= failover->promotable && (failover->receiving || !standby);
	pgraft_status_columns(failover->status_columns, timeline, end);
	pgraft_delay_report();
	pgraft_logical_slots_report();
	failover->standbys_count = pgraft_slots_report(failover->standbys);
	pg_write_barrier();
	Assert(failover->report_sequence % 2 == 1);
	failover->report_sequence++;
}
