/*
 * members_funcs.c
 *	  SQL functions that return what this node knows about the members.
 *
 * The leader measures all members.  This node's status page has the latest
 * measurements and their time; see shmem/status.c.  If the status page is outdated,
 * the functions return no rows.
 */
#include "prelude.h"

#include "funcapi.h"
#include "utils/builtins.h"
#include "utils/json.h"

#include "shmem/status.h"
#include "shmem/text.h"
#include "sql/rows.h"

PG_FUNCTION_INFO_V1(pgraft_members);
PG_FUNCTION_INFO_V1(pgraft_member_health);
PG_FUNCTION_INFO_V1(pgraft_get_nodes);
PG_FUNCTION_INFO_V1(pgraft_get_nodes_from_raft);
PG_FUNCTION_INFO_V1(pgraft_log_get_replication_status);

/* Older measurements do not show whether a member can be reached now. */
#define RECENT_MS 10000

static char *
host_of(const PgraftMember *member)
{
	return pgraft_lossy_text(member->host, sizeof(member->host));
}

/* Returns the age of the measurements in milliseconds, or -1 if there are none. */
static int64
measurement_age_ms(const PgraftStatusCopy *status)
{
	if (status->page.members_asof_ns == 0)
		return -1;
	return Max((status->read_at_ns - status->page.members_asof_ns) / 1000000, 0);
}

/* Returns how long ago a member last answered the leader, or -1 if not known. */
static int64
last_contact_ms(const PgraftStatusCopy *status, const PgraftMember *member)
{
	int64 age = measurement_age_ms(status);

	return age < 0 || member->age_ms < 0 ? -1 : member->age_ms + age;
}

static bool
measured_recently(const PgraftStatusCopy *status)
{
	int64 age = measurement_age_ms(status);

	return age >= 0 && age < RECENT_MS;
}

static void
add_reachable(PgraftRow *row, const PgraftStatusCopy *status, const PgraftMember *member)
{
	pgraft_row_add(row, BoolGetDatum(member->reachable > 0), member->reachable >= 0 && measured_recently(status));
}

Datum
pgraft_members(PG_FUNCTION_ARGS)
{
	PgraftStatusCopy status;
	PgraftRow row = {.columns = 0};

	InitMaterializedSRF(fcinfo, 0);
	if (!pgraft_status_read(&status))
		return (Datum) 0;
	for (int i = 0; i < status.nmembers; i++)
	{
		const PgraftMember *member = &status.members[i];
		char *name = pgraft_lossy_text(member->name, sizeof(member->name));

		pgraft_row_add_int(&row, member->node_id, true);
		pgraft_row_add_text(&row, name, name[0] != '\0');
		pgraft_row_add_text(&row, host_of(member), true);
		pgraft_row_add_int(&row, member->port, true);
		pgraft_row_add(&row, BoolGetDatum(member->voter != 0), true);
		pgraft_row_add(&row, BoolGetDatum(pgraft_member_leads(&status, member)), true);
		add_reachable(&row, &status, member);
		pgraft_row_add_bigint(&row, member->term, true);
		pgraft_row_add_bigint(&row, member->match_index, true);
		pgraft_row_add_bigint(&row, member->next_index, true);
		pgraft_row_add_bigint(&row, member->applied_index, true);
		pgraft_row_add_bigint(&row, last_contact_ms(&status, member), true);
		pgraft_row_add_bigint(&row, member->store_size, true);
		pgraft_row_add_bigint(&row, member->uptime_ms, true);
		pgraft_row_add_bigint(&row, measurement_age_ms(&status), true);
		pgraft_row_emit(fcinfo, &row);
	}
	return (Datum) 0;
}

static const char *
health_name(int64 health)
{
	/* In the order of PgraftHealth. */
	static const char *const names[] = {"unknown", "healthy", "lagging", "unreachable", "reinstalled"};

	return names[health > 0 && health < (int64) lengthof(names) ? health : 0];
}

Datum
pgraft_member_health(PG_FUNCTION_ARGS)
{
	PgraftStatusCopy status;
	PgraftRow row = {.columns = 0};

	InitMaterializedSRF(fcinfo, 0);
	if (!pgraft_status_read(&status))
		return (Datum) 0;
	for (int i = 0; i < status.nmembers; i++)
	{
		const PgraftMember *member = &status.members[i];

		pgraft_row_add_int(&row, member->node_id, true);
		pgraft_row_add(&row, BoolGetDatum(pgraft_member_leads(&status, member)), true);
		pgraft_row_add(&row, BoolGetDatum(member->voter != 0), true);
		pgraft_row_add_text(&row, measured_recently(&status) ? health_name(member->health) : "unknown", true);
		pgraft_row_emit(fcinfo, &row);
	}
	return (Datum) 0;
}

Datum
pgraft_get_nodes(PG_FUNCTION_ARGS)
{
	PgraftStatusCopy status;
	PgraftRow row = {.columns = 0};

	InitMaterializedSRF(fcinfo, 0);
	if (!pgraft_status_read(&status))
		return (Datum) 0;
	for (int i = 0; i < status.nmembers; i++)
	{
		const PgraftMember *member = &status.members[i];

		if (!member->voter)
			continue;
		pgraft_row_add_int(&row, member->node_id, true);
		pgraft_row_add_text(&row, host_of(member), true);
		pgraft_row_add_int(&row, member->port, true);
		pgraft_row_add(&row, BoolGetDatum(pgraft_member_leads(&status, member)), true);
		pgraft_row_emit(fcinfo, &row);
	}
	return (Datum) 0;
}

Datum
pgraft_get_nodes_from_raft(PG_FUNCTION_ARGS)
{
	PgraftStatusCopy status;
	StringInfoData json;

	if (!pgraft_status_read(&status))
		PG_RETURN_NULL();
	initStringInfo(&json);
	appendStringInfoChar(&json, '[');
	for (int i = 0; i < status.nmembers; i++)
	{
		const PgraftMember *member = &status.members[i];

		appendStringInfo(&json, "%s{\"id\": %d, \"name\": ", i > 0 ? ", " : "", member->node_id);
		escape_json(&json, pgraft_lossy_text(member->name, sizeof(member->name)));
		appendStringInfoString(&json, ", \"address\": ");
		escape_json(&json, host_of(member));
		appendStringInfo(&json, ", \"port\": %d, \"voter\": %s, \"leader\": %s}", member->port,
						 member->voter ? "true" : "false", pgraft_member_leads(&status, member) ? "true" : "false");
	}
	appendStringInfoChar(&json, ']');
	PG_RETURN_TEXT_P(cstring_to_text_with_len(json.data, json.len));
}

/* Returns the leader's last log index, or -1 if not known. */
static int64
leader_last_index(const PgraftStatusCopy *status)
{
	if (status->page.leader_id == status->page.node_id)
		return status->page.last_log_index;
	for (int i = 0; i < status->nmembers; i++)
	{
		if (status->members[i].node_id == status->page.leader_id)
			return status->members[i].match_index;
	}
	return -1;
}

Datum
pgraft_log_get_replication_status(PG_FUNCTION_ARGS)
{
	PgraftStatusCopy status;
	PgraftRow row = {.columns = 0};
	int64 last;

	InitMaterializedSRF(fcinfo, 0);
	if (!pgraft_status_read(&status))
		return (Datum) 0;
	last = leader_last_index(&status);
	for (int i = 0; i < status.nmembers; i++)
	{
		const PgraftMember *member = &status.members[i];

		pgraft_row_add_int(&row, member->node_id, true);
		pgraft_row_add_bigint(&row, member->match_index, true);
		pgraft_row_add_bigint(&row, member->next_index, true);
		pgraft_row_add_bigint(&row, Max(last - member->match_index, 0), last >= 0 && member->match_index >= 0);
		pgraft_row_add_bigint(&row, last_contact_ms(&status, member), true);
		add_reachable(&row, &status, member);
		pgraft_row_add(&row,
					   BoolGetDatum(member->reachable > 0 && member->match_index >= 0 && measured_recently(&status)),
					   measurement_age_ms(&status) >= 0);
		pgraft_row_emit(fcinfo, &row);
	}
	return (Datum) 0;
}
