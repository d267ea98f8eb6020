/*
 * status_funcs.c
 *	  SQL functions that return the status of this node.
 *
 * They only read shared memory, so they return immediately even if the worker hangs.
 * Values that may be outdated are NULL.
 */
#include "prelude.h"

#include "funcapi.h"
#include "utils/builtins.h"

#include "shmem/leader_lease.h"
#include "shmem/status.h"
#include "shmem/text.h"
#include "sql/rows.h"

PG_FUNCTION_INFO_V1(pgraft_get_version);
PG_FUNCTION_INFO_V1(pgraft_is_leader);
PG_FUNCTION_INFO_V1(pgraft_get_leader);
PG_FUNCTION_INFO_V1(pgraft_get_term);
PG_FUNCTION_INFO_V1(pgraft_get_worker_state);
PG_FUNCTION_INFO_V1(pgraft_node_status);
PG_FUNCTION_INFO_V1(pgraft_leader_lease_history);
PG_FUNCTION_INFO_V1(pgraft_store_usage);

Datum
pgraft_get_version(PG_FUNCTION_ARGS)
{
	pgraft_require_preload();
	PG_RETURN_TEXT_P(cstring_to_text("pgraft " PGRAFT_VERSION));
}

Datum
pgraft_is_leader(PG_FUNCTION_ARGS)
{
	pgraft_require_preload();
	PG_RETURN_BOOL(pgraft_leader_lease_term() != 0);
}

Datum
pgraft_get_leader(PG_FUNCTION_ARGS)
{
	PgraftStatusCopy status;

	if (!pgraft_status_read(&status))
		PG_RETURN_NULL();
	PG_RETURN_INT64(status.page.leader_id);
}

Datum
pgraft_get_term(PG_FUNCTION_ARGS)
{
	PgraftStatusCopy status;

	if (!pgraft_status_read(&status))
		PG_RETURN_NULL();
	PG_RETURN_INT64(status.page.term);
}

Datum
pgraft_get_worker_state(PG_FUNCTION_ARGS)
{
	PG_RETURN_TEXT_P(cstring_to_text(pgraft_worker_state_name()));
}

static int
count_voters(const PgraftStatusCopy *status)
{
	int count = 0;

	for (int i = 0; i < status->nmembers; i++)
		count += status->members[i].voter != 0;
	return count;
}

/* Adds the name of a member, or NULL. */
static void
add_name(PgraftRow *row, const PgraftStatusCopy *status, int64 node, bool known)
{
	const char *name = "";

	for (int i = 0; known && i < status->nmembers; i++)
	{
		if (status->members[i].node_id == node)
			name = pgraft_lossy_text(status->members[i].name, sizeof(status->members[i].name));
	}
	pgraft_row_add_text(row, name, name[0] != '\0');
}

Datum
pgraft_node_status(PG_FUNCTION_ARGS)
{
	static const char *const metrics_states[] = {"off", "serving", "failed"};
	PgraftStatusCopy status;
	PgraftStatus *page = &status.page;
	PgraftRow row = {.columns = 0};
	bool known = pgraft_status_read(&status);
	bool stored;
	bool snapshot;
	int64 lease = pgraft_leader_lease_remaining();
	char *cluster_id;
	char *version;
	char *message;
	char *metrics;

	/* An outdated page still identifies the node and the worker. */
	if (!known)
		memcpy(page, pgraft_status(), sizeof(*page));
	/* The engine sets the generation first and the statistics a moment later. */
	stored = known && page->store_generation != 0 && page->revision >= 0;
	snapshot = known && page->snapshot_time_ms > 0;
	cluster_id = pgraft_lossy_text(page->cluster_id, sizeof(page->cluster_id));
	version = pgraft_lossy_text(page->cluster_version, sizeof(page->cluster_version));
	message = pgraft_lossy_text(page->message, sizeof(page->message));
	metrics = pgraft_lossy_text(page->metrics_message, sizeof(page->metrics_message));

	pgraft_row_add_int(&row, (int32) page->node_id, page->node_id > 0);
	pgraft_row_add_text(&row, cluster_id, cluster_id[0] != '\0');
	pgraft_row_add_text(&row, pgraft_worker_state_name(), true);
	pgraft_row_add_text(&row, message, message[0] != '\0');
	pgraft_row_add_int(&row, (int32) page->worker_pid, page->worker_pid > 0);
	pgraft_row_add_bigint(&row, Max((pgraft_boottime() - page->heartbeat_ns) / 1000000, 0), page->heartbeat_ns > 0);
	pgraft_row_add_text(&row, known ? pgraft_role_name(page->role) : "unknown", true);
	pgraft_row_add_bigint(&row, page->term, known);
	pgraft_row_add_bigint(&row, page->leader_id, known);
	pgraft_row_add(&row, BoolGetDatum(lease > 0), true);
	pgraft_row_add_bigint(&row, lease / 1000000, lease > 0);
	pgraft_row_add_int(&row, known ? count_voters(&status) : 0, known);
	pgraft_row_add_bigint(&row, page->first_log_index, known);
	pgraft_row_add_bigint(&row, page->last_log_index, known);
	pgraft_row_add_bigint(&row, page->last_log_term, known && page->last_log_index >= 0);
	pgraft_row_add_bigint(&row, page->commit_index, known);
	pgraft_row_add_bigint(&row, page->applied_index, known);
	pgraft_row_add_bigint(&row, page->applied_term, known && page->applied_index >= 0);
	pgraft_row_add_bigint(&row, page->revision, stored);
	pgraft_row_add_bigint(&row, page->compacted_revision, stored);
	pgraft_row_add_bigint(&row, page->keys, stored);
	pgraft_row_add_bigint(&row, page->key_bytes, stored);
	pgraft_row_add_bigint(&row, page->store_generation, stored);
	pgraft_row_add_bigint(&row, page->store_size_bytes, stored);
	pgraft_row_add_bigint(&row, page->quota_bytes, stored && page->quota_bytes > 0);
	pgraft_row_add_bigint(&row, page->snapshot_index, snapshot);
	pgraft_row_add_bigint(&row, page->snapshot_term, snapshot);
	pgraft_row_add_time(&row, page->snapshot_time_ms, snapshot);
	pgraft_row_add_bigint(&row, page->elections, known);
	pgraft_row_add_bigint(&row, page->lease_rounds, known);
	pgraft_row_add_bigint(&row, page->requests_ok, known);
	pgraft_row_add_bigint(&row, page->requests_failed, known);
	pgraft_row_add_bigint(&row, page->requests_unknown, known);
	pgraft_row_add_text(&row, metrics_states[Max(0, Min(page->metrics_state, 2))], known);
	pgraft_row_add_text(&row, metrics, known && metrics[0] != '\0');
	pgraft_row_add_bigint(&row, page->jvm_heap_used, known);
	pgraft_row_add_bigint(&row, page->jvm_heap_max, known);
	add_name(&row, &status, page->node_id, known);
	add_name(&row, &status, page->leader_id, known);
	pgraft_row_add_text(&row, version, stored);
	PG_RETURN_DATUM(pgraft_row_return(fcinfo, &row));
}

/* The store is reported as full if less than 1/FREE_PART of the quota is left. */
#define FREE_PART 100

Datum
pgraft_store_usage(PG_FUNCTION_ARGS)
{
	PgraftStatusCopy status;
	PgraftStatus *page = &status.page;
	PgraftRow row = {.columns = 0};
	bool known = pgraft_status_read(&status) && page->store_generation != 0 && page->revision >= 0;

	pgraft_row_add_bigint(&row, page->used_bytes, known);
	pgraft_row_add_bigint(&row, page->quota_bytes, known);
	pgraft_row_add(&row, BoolGetDatum(page->quota_bytes - page->used_bytes < page->quota_bytes / FREE_PART), known);
	PG_RETURN_DATUM(pgraft_row_return(fcinfo, &row));
}

static const char *
lease_state(const PgraftLeaseInterval *lease, int64 now)
{
	switch (lease->ended)
	{
		case PGRAFT_LEASE_CLEARED:
			return "cleared";
		case PGRAFT_LEASE_RELEASED:
			return "released";
		default:
			return lease->until_ns > now ? "running" : "expired";
	}
}

/*
 * The engine writes the history to a ring buffer: first an interval, then the number
 * of the next one.  Intervals that may have been overwritten while they were copied
 * are skipped.
 */
Datum
pgraft_leader_lease_history(PG_FUNCTION_ARGS)
{
	PgraftRow row = {.columns = 0};
	const PgraftStatus *status;
	const PgraftLeaseHistory *history;
	int64 next;

	InitMaterializedSRF(fcinfo, 0);
	pgraft_require_preload();
	status = pgraft_status();
	history = pgraft_leases_held();
	next = PGRAFT_READ(history->next);
	for (int64 number = Max(next - PGRAFT_LEASE_HISTORY_MAX, 0); number < next; number++)
	{
		PgraftLeaseInterval lease;

		pg_read_barrier();
		memcpy(&lease, &history->entries[number % PGRAFT_LEASE_HISTORY_MAX], sizeof(lease));
		pg_read_barrier();
		if (PGRAFT_READ(history->next) - number >= PGRAFT_LEASE_HISTORY_MAX)
			continue;
		pgraft_row_add_int(&row, (int32) status->node_id, status->node_id > 0);
		pgraft_row_add_bigint(&row, lease.term, true);
		pgraft_row_add_bigint(&row, lease.from_ns, true);
		pgraft_row_add_bigint(&row, lease.until_ns, true);
		pgraft_row_add_time(&row, lease.from_wall_ms, true);
		pgraft_row_add_text(&row, lease_state(&lease, pgraft_boottime()), true);
		pgraft_row_emit(fcinfo, &row);
	}
	return (Datum) 0;
}
