/*
 * timeline.c
 *	  A promoted server continues on the timeline of its epoch.
 *
 * At the end of recovery, PostgreSQL chooses the first number without a history
 * file.  Another server may have used this number and failed before any server
 * received its history.  So the worker creates the missing history files below the
 * epoch before it promotes the server.
 *
 * The cleanup function of a resource manager runs at the end of recovery.  It
 * corrects the timeline from which the new one starts, and refuses promotions that
 * the engine has not requested.  It does not run if nothing was replayed; the fence
 * then remains closed, and the engine restarts the server.
 *
 * Threads: the startup process, and the worker's main thread for
 * pgraft_timeline_reserve().  Locks: none.
 */
#include "prelude.h"

#include "access/timeline.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "postmaster/startup.h"

#include "failover/settings/limits.h"
#include "failover/restart/restart.h"
#include "failover/wal/spare_segments.h"
#include "failover/wal/timeline.h"
#include "failover/wal/two_phase.h"
#include "shmem/shared.h"

#define CHECK_MS 100

/* PROMOTIONS_MAX in FailoverState.java.  A server on an older timeline needs a new copy. */
#define ANCESTORS_MAX 100

static emit_log_hook_type previous_log_hook = NULL;

/*
 * Writes the part of this server's history that is older than a timeline.  The
 * reason in each line marks the file for History.java, and must never change.
 */
static void
write_history(TimeLineID timeline, List *history, XLogRecPtr end)
{
	StringInfoData lines;

	initStringInfo(&lines);
	/* The latest entry is the first one. */
	for (int i = list_length(history) - 1; i >= 0; i--)
	{
		TimeLineHistoryEntry *entry = list_nth(history, i);

		if (entry->tli < timeline)
			appendStringInfo(&lines, "%u\t%X/%X\tnot used by this server\n", entry->tli,
							 LSN_FORMAT_ARGS(entry->end == InvalidXLogRecPtr ? end : entry->end));
	}
	writeTimeLineHistoryFile(timeline, lines.data, lines.len);
	pfree(lines.data);
}

/*
 * Makes PostgreSQL choose the number of the epoch for the next timeline.
 *
 * Standbys also ask for the file of each number after their timeline, and a copy has only
 * the latest file.  Writing all of them would make failovers of an old cluster slow.
 */
void
pgraft_timeline_reserve(int64 epoch)
{
	TimeLineID replayed;
	XLogRecPtr end = GetXLogReplayRecPtr(&replayed);
	List *history = readTimeLineHistory(replayed);
	TimeLineID first = 2;

	Assert(epoch > replayed && epoch <= PG_UINT32_MAX);
	/* PostgreSQL would choose a later number, which another server can use, too. */
	if (existsTimeLineHistory((TimeLineID) epoch))
		ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						errmsg("an earlier promotion in epoch %lld was interrupted", (long long) epoch),
						errdetail("The server waits for the next election.")));

	if (list_length(history) > ANCESTORS_MAX)
		first = ((TimeLineHistoryEntry *) list_nth(history, ANCESTORS_MAX))->tli + 1;
	for (TimeLineID timeline = first; timeline < epoch; timeline++)
		if (timeline != replayed && !existsTimeLineHistory(timeline))
			write_history(timeline, history, end);
}

/* A standby without an order to become the primary restarts as a standby. */
static void
refuse_promotion(void)
{
	bool requested = false;

	ereport(WARNING, (errmsg("promotion was refused, because this server was not elected as the primary"),
					  errdetail("The server restarts as a standby."),
					  errhint("Use pgraft_switchover() to choose another primary.")));
	for (;;)
	{
		if (!requested && !PGRAFT_PREVENTS_START(PGRAFT_READ(pgraft_failover()->problem)))
		{
			pgraft_restart_request();
			requested = true;
		}
		PGRAFT_STARTUP_INTERRUPTS();
		pgraft_wait_latch(CHECK_MS);
	}
}

/*
 * The new timeline must start at the last replayed record.  Recovery may target a
 * later timeline of which it has only the history file.
 */
static void
end_of_recovery(void)
{
	const PgraftFailover *failover = pgraft_failover();
	int64 promised = PGRAFT_READ(failover->promised);
	TimeLineID replayed;

	/* pg_rewind recovers a stopped server in single-user mode. */
	if (!IsUnderPostmaster)
		return;
	if (PGRAFT_READ(failover->action) != (promised << 8 | PGRAFT_FAILOVER_PROMOTE))
		refuse_promotion();
	(void) GetXLogReplayRecPtr(&replayed);
	recoveryTargetTLI = replayed;
	pgraft_limits_end_of_recovery();
	pgraft_spare_segments_set_aside();
}

/*
 * emit_log_hook: if nothing was replayed, as after pg_upgrade, only this message marks the
 * end of recovery.  The new timeline would start from one of the skipped numbers.
 */
static void
end_without_replay(ErrorData *message)
{
	if (AmStartupProcess() && message->message_id != NULL && strcmp(message->message_id, "redo is not required") == 0)
		(void) GetXLogReplayRecPtr(&recoveryTargetTLI);
	if (previous_log_hook)
		previous_log_hook(message);
}

static void
redo(XLogReaderState *record)
{
	elog(PANIC, "pgraft writes no WAL records");
}

static void
describe(StringInfo buffer, XLogReaderState *record)
{
}

static const char *
identify(uint8 info)
{
	return NULL;
}

static RmgrData resource_manager = {.rm_name = "pgraft",
									.rm_redo = redo,
									.rm_desc = describe,
									.rm_identify = identify,
									.rm_startup = pgraft_two_phase_remove_future,
									.rm_cleanup = end_of_recovery};

/* Called while the library is preloaded. */
void
pgraft_timeline_install(void)
{
	RegisterCustomRmgr(RM_EXPERIMENTAL_ID, &resource_manager);
	previous_log_hook = emit_log_hook;
	emit_log_hook = end_without_replay;
}

/* The same for a server without an engine, which ends its recovery in another way. */
void
pgraft_timeline_install_with(void (*at_end)(void))
{
	resource_manager.rm_cleanup = at_end;
	pgraft_timeline_install();
}
