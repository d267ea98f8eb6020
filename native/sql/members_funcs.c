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

#include "shmem/status.h"
#include "shmem/text.h"
#include "sql/rows.h"

PG_FUNCTION_INFO_V1(pgraft_members);
PG_FUNCTION_INFO_V1(pgraft_member_health);

/* Older measurements do not show whether a member can be reached now. */
#define RECENT_MS 10000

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
		char *version = pgraft_lossy_text(member->version, sizeof(member->version));

		pgraft_row_add_int(&row, member->node_id, true);
		pgraft_row_add_text(&row, name, name[0] != '\0');
		pgraft_row_add_text(&row, pgraft_lossy_text(member->host, sizeof(member->host)), true);
		pgraft_row_add_int(&row, member->port, true);
		pgraft_row_add(&row, BoolGetDatum(member->voter != 0), true);
		pgraft_row_add(&row, BoolGetDatum(pgraft_member_leads(&status, member)), true);
		pgraft_row_add(&row, BoolGetDatum(member->reachable > 0), member->reachable >= 0 && measured_recently(&status));
		pgraft_row_add_bigint(&row, member->term, true);
		pgraft_row_add_bigint(&row, member->match_index, true);
		pgraft_row_add_bigint(&row, member->next_index, true);
		pgraft_row_add_bigint(&row, member->applied_index, true);
		pgraft_row_add_bigint(&row, last_contact_ms(&status, member), true);
		pgraft_row_add_bigint(&row, member->store_size, true);
		pgraft_row_add_bigint(&row, member->uptime_ms, true);
		pgraft_row_add_bigint(&row, measurement_age_ms(&status), true);
		pgraft_row_add_text(&row, version, version[0] != '\0');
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
		char *name = pgraft_lossy_text(member->name, sizeof(member->name));

		pgraft_row_add_int(&row, member->node_id, true);
		pgraft_row_add(&row, BoolGetDatum(pgraft_member_leads(&status, member)), true);
		pgraft_row_add(&row, BoolGetDatum(member->voter != 0), true);
		pgraft_row_add_text(&row, measured_recently(&status) ? health_name(member->health) : "unknown", true);
		pgraft_row_add_text(&row, name, name[0] != '\0');
		pgraft_row_emit(fcinfo, &row);
	}
	return (Datum) 0;
}
