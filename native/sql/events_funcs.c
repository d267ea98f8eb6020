/*
 * events_funcs.c
 *	  SQL functions that return the events of this node.
 *
 * They only read shared memory, so they also work when the worker is not running.
 */
#include "prelude.h"

#include "funcapi.h"
#include "utils/timestamp.h"

#include "shmem/events.h"
#include "shmem/shared.h"
#include "shmem/status.h"
#include "shmem/text.h"
#include "sql/arguments.h"
#include "sql/rows.h"
#include "sql/session_wait.h"

PG_FUNCTION_INFO_V1(pgraft_events);
PG_FUNCTION_INFO_V1(pgraft_wait_event);

/* Returns the id of the last event that the caller has seen. */
static int64
since_argument(FunctionCallInfo fcinfo, int number)
{
	int64 last = pgraft_events_last();
	int64 since = pgraft_position_argument(fcinfo, number, "since", "Use 0 to get all stored events.");

	if (since > last)
		ereport(
			ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("event %lld does not exist yet", (long long) since),
			 errdetail("The last event is %lld. Event ids restart at 1 when the server restarts.", (long long) last),
			 errhint("Use 0 to get all stored events.")));
	return since;
}

static void
add_row(FunctionCallInfo fcinfo, const PgraftEventCopy *event)
{
	PgraftRow row = {.columns = 0};

	pgraft_row_add(&row, Int64GetDatum(event->id), true);
	pgraft_row_add_time(&row, event->time_ms, true);
	pgraft_row_add_text(&row, pgraft_event_kind_name(event->kind), true);
	pgraft_row_add_text(&row, pgraft_lossy_text(event->detail, sizeof(event->detail)), true);
	pgraft_row_add(&row, TimestampTzGetDatum(pgraft_shared->created_at), true);
	pgraft_row_emit(fcinfo, &row);
}

/* Adds the events after "since" up to "last"; returns false if there are none. */
static bool
add_rows(FunctionCallInfo fcinfo, int64 since, int64 last)
{
	PgraftEventCopy event;
	bool found = false;

	while ((since = pgraft_events_next(since, last, &event)) != 0)
	{
		add_row(fcinfo, &event);
		found = true;
	}
	return found;
}

Datum
pgraft_events(PG_FUNCTION_ARGS)
{
	int64 since;

	pgraft_require_preload();
	since = since_argument(fcinfo, 0);
	InitMaterializedSRF(fcinfo, 0);
	(void) add_rows(fcinfo, since, pgraft_events_last());
	return (Datum) 0;
}

Datum
pgraft_wait_event(PG_FUNCTION_ARGS)
{
	int64 deadline_ns;
	int64 since;

	pgraft_require_preload();
	since = since_argument(fcinfo, 0);
	deadline_ns = pgraft_boottime() + pgraft_timeout_argument(fcinfo, 1);
	InitMaterializedSRF(fcinfo, 0);
	for (;;)
	{
		int64 last;

		pgraft_events_arm();
		last = pgraft_events_last();
		if (add_rows(fcinfo, since, last))
			break;
		/* Events up to "last" that were not found no longer exist. */
		since = last;
		if (!pgraft_session_wait(fcinfo, deadline_ns))
			break;
	}
	return (Datum) 0;
}
