/*
 * status.c
 *	  Reads the status that this node's worker publishes.
 *
 * The engine writes the status page under a sequence number that is odd during
 * the update.  A reader copies the page and the members, and accepts the copy
 * if the number was even and has not changed.  The number of attempts is
 * limited, because a worker that crashes during an update leaves the number
 * odd.
 *
 * The status is valid only while the worker's heartbeat is recent.  Otherwise
 * it is reported as unknown.
 *
 * The state of the worker is also read alone.  Its writers set the message first.
 *
 * Threads: a session's only thread.  Locks: none.
 */
#include "prelude.h"

#include "generated_layout.h"
#include "guc.h"
#include "shmem/leader_lease.h"
#include "shmem/status.h"
#include "shmem/text.h"

/* An update takes microseconds, unless the writer is preempted. */
#define COPY_SPINS	  100
#define COPY_ATTEMPTS 600
#define COPY_PAUSE_US 1000

/* Raises an error if the library was not preloaded. */
void
pgraft_require_preload(void)
{
	if (pgraft_shared == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("pgraft must be loaded when the server starts"),
				 errhint("Add pgraft to \"shared_preload_libraries\" in postgresql.conf and restart the server.")));
}

static bool
heartbeat_is_fresh(int64 heartbeat)
{
	return heartbeat != 0 && pgraft_boottime() - heartbeat < (int64) pgraft_hang_timeout * PGRAFT_NS_PER_MS;
}

/* Copies the page and the members.  Returns false if the status is unknown. */
bool
pgraft_status_read(PgraftStatusCopy *copy)
{
	pgraft_require_preload();
	for (int attempt = 0; attempt < COPY_ATTEMPTS; attempt++)
	{
		int64 before = PGRAFT_READ(pgraft_status()->sequence);

		if (before % 2 == 0)
		{
			pg_read_barrier();
			memcpy(&copy->page, pgraft_status(), sizeof(copy->page));
			memcpy(copy->members, pgraft_member(0), sizeof(copy->members));
			pg_read_barrier();
			if (PGRAFT_READ(pgraft_status()->sequence) == before)
			{
				copy->read_at_ns = pgraft_boottime();
				copy->nmembers = Max(0, Min(copy->page.members_count, PGRAFT_MEMBERS_MAX));
				return heartbeat_is_fresh(copy->page.heartbeat_ns) &&
					   (copy->page.worker_state == PGRAFT_WORKER_RUNNING ||
						copy->page.worker_state == PGRAFT_WORKER_WAITING ||
						copy->page.worker_state == PGRAFT_WORKER_STOPPING);
			}
		}
		if (attempt < COPY_SPINS)
			pg_spin_delay();
		else
		{
			CHECK_FOR_INTERRUPTS();
			pg_usleep(COPY_PAUSE_US);
		}
	}
	memset(copy, 0, sizeof(*copy));
	return false;
}

/* Returns the result of pgraft_get_worker_state(). */
const char *
pgraft_worker_state_name(void)
{
	PgraftStatus *status;

	pgraft_require_preload();
	status = pgraft_status();
	switch ((PgraftWorkerState) PGRAFT_READ(status->worker_state))
	{
		case PGRAFT_WORKER_STOPPED:
			return "STOPPED";
		case PGRAFT_WORKER_INITIALIZING:
			return "INITIALIZING";
		case PGRAFT_WORKER_RUNNING:
			return heartbeat_is_fresh(status->heartbeat_ns) ? "RUNNING" : "UNKNOWN";
		case PGRAFT_WORKER_STOPPING:
			return "STOPPING";
		case PGRAFT_WORKER_ERROR:
			return "ERROR";
		case PGRAFT_WORKER_WAITING:
			return heartbeat_is_fresh(status->heartbeat_ns) ? "WAITING" : "UNKNOWN";
	}
	return "UNKNOWN";
}

/* Appends the message of the status page, if any, to a sentence. */
static const char *
with_message(const char *sentence)
{
	PgraftStatus *status = pgraft_status();
	char *message = pgraft_lossy_text(status->message, sizeof(status->message));

	if (message[0] == '\0')
		return psprintf("%s.", sentence);
	return psprintf("%s: %s%s", sentence, message, message[strlen(message) - 1] == '.' ? "" : ".");
}

/* Returns NULL if the worker accepts requests, else the reason as a sentence. */
const char *
pgraft_worker_refuses(void)
{
	PgraftStatus *status = pgraft_status();

	switch ((PgraftWorkerState) PGRAFT_READ(status->worker_state))
	{
		case PGRAFT_WORKER_INITIALIZING:
		case PGRAFT_WORKER_RUNNING:
		case PGRAFT_WORKER_WAITING:
			return NULL;
		case PGRAFT_WORKER_STOPPED:
			return status->worker_epoch == 0 ? "The pgraft worker has not started yet." :
											   with_message("The pgraft worker is not running");
		case PGRAFT_WORKER_STOPPING:
			return "The pgraft worker is stopping.";
		case PGRAFT_WORKER_ERROR:
			break;
	}
	return with_message("The pgraft engine is not running");
}

/* Returns NULL if this node takes part in its cluster, else why it does not, as a sentence. */
const char *
pgraft_worker_waits(void)
{
	switch ((PgraftWorkerState) PGRAFT_READ(pgraft_status()->worker_state))
	{
		case PGRAFT_WORKER_WAITING:
			return with_message("This server has not joined its cluster yet");
		case PGRAFT_WORKER_ERROR:
			return with_message("The pgraft engine is not running");
		default:
			return NULL;
	}
}

const char *
pgraft_role_name(int64 role)
{
	static const char *const names[] = PGRAFT_RAFT_NAMES;

	return role >= 0 && role < (int64) lengthof(names) ? names[role] : "unknown";
}

/*
 * Whether a member is the leader, as far as this node knows.  For this node
 * itself, the leader lease decides, as in pgraft_is_leader().
 */
bool
pgraft_member_leads(const PgraftStatusCopy *copy, const PgraftMember *member)
{
	if (member->node_id != copy->page.leader_id)
		return false;
	return member->node_id != copy->page.node_id || pgraft_leader_lease_term() != 0;
}

/* Converts Unix time in milliseconds. */
TimestampTz
pgraft_timestamp(int64 unix_ms)
{
	return (TimestampTz) ((unix_ms - (int64) (POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE) * SECS_PER_DAY * 1000) * 1000);
}
