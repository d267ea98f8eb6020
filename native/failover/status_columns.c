/*
 * status_columns.c
 *	  The columns of pgraft.failover_status that a server supplies.
 *
 * Each column is a line "name=value".  The engine sends the lines to the leader with
 * each report, and does not interpret them.  The view shows the columns that
 * pgraft_failover_status() declares in sql/, so a new one needs no other code.
 * docs/reference/sql.md describes them.
 *
 * Threads: the worker's main thread in each round, and a session whose server has no
 * leader.  Locks: one spinlock.  A failed recovery can hold any other lock, so take none
 * here, and raise no error.
 */
#include "prelude.h"

#include "utils/timestamp.h"

#include "failover/wal/delay.h"
#include "failover/wal/replay.h"
#include "failover/status_columns.h"
#include "guc.h"
#include "shmem/shared.h"

static void add(char *columns, const char *name, const char *format, ...) pg_attribute_printf(3, 4);

/* The value is valid input for the type of the column, without a line break.  If it does not fit, it is null. */
static void
add(char *columns, const char *name, const char *format, ...)
{
	char value[PGRAFT_STATUS_COLUMNS_SIZE];
	size_t used = strlen(columns);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(value, sizeof(value), format, arguments);
	va_end(arguments);
	if (used + strlen(name) + strlen(value) + strlen("=\n") < PGRAFT_STATUS_COLUMNS_SIZE)
		snprintf(columns + used, PGRAFT_STATUS_COLUMNS_SIZE - used, "%s=%s\n", name, value);
}

/* Writes at most PGRAFT_STATUS_COLUMNS_SIZE bytes.  The timeline is 0 before the first record is replayed. */
void
pgraft_status_columns(char *columns, TimeLineID timeline, XLogRecPtr wal_end)
{
	columns[0] = '\0';
	add(columns, "release", "%d", PG_MAJORVERSION_NUM);
	add(columns, "start_id", "%lld", (long long) pgraft_failover()->maintenance.started);
	/* Only for the other members, which test their logins again when it changes. */
	add(columns, "reload_id", "%lld", (long long) PgReloadTime);
	if (pgraft_failover()->maintenance.restart_pending != 0)
		add(columns, "restart", "pending");
	add(columns, "replay_held", "%s", pgraft_delay_is_used() || pgraft_replay_is_paused() ? "true" : "false");
	if (timeline != 0 && !pgraft_witness)
	{
		add(columns, "timeline", "%u", timeline);
		add(columns, "lsn", "%X/%X", LSN_FORMAT_ARGS(wal_end));
	}
}
