/*
 * kv_read.c
 *	  Reads of the key-value store with the requested consistency.
 *
 * Linearizable reads return every write that was acknowledged before the read
 * began:
 *   - On the leader, the session reads the store directly. It discards the
 *	  result if the leader lease expired or the term changed during the read.
 *   - On other nodes, a single value is fetched from the leader. For larger
 *	  reads, the session gets the leader's revision, waits until this node has
 *	  applied it, and reads that revision from this node's store.
 *
 * Local reads return the state of this node.
 *
 * A revision that is requested by number is the same on all nodes, so it is
 * read from this node's store if it is available. If grants on keys exist, the
 * read must still be linearizable, because the grants may have changed.
 */
#include "prelude.h"

#include "shmem/leader_lease.h"
#include "shmem/request.h"
#include "shmem/shared.h"
#include "shmem/status.h"
#include "store/acl.h"
#include "store/barrier.h"
#include "store/kv_read.h"
#include "store/store_reader.h"

/* Size of a page of a scan, and of the first buffer for a value. */
#define PAGE_BYTES	(256 * 1024)
#define VALUE_BYTES 8192

/* Maximum number of retries if compaction removes the revision during a read. */
#define COMPACTION_RETRIES 5

/* Returns true if the query ran on the leader, under its lease. */
static bool
run_under_lease(PgraftAccess *access, PgraftStoreQuery query, void *request, int *result)
{
	PgraftLeaderRead start;

	pgraft_require_preload();
	if (!pgraft_leader_read_begin(&start))
		return false;
	*result = pgraft_access_run(access, query, request);
	return *result != PGRAFT_STORE_UNAVAILABLE && pgraft_leader_read_end(&start, pgraft_store_opened());
}

/*
 * Runs the query that determines the revision of a read. *at_revision is part
 * of the request; 0 means the current revision and may be replaced here.
 */
static int
run_consistently(PgraftReadConsistency consistency, PgraftAccess *access, PgraftStoreQuery query, void *request,
				 int64 *at_revision)
{
	int64 wanted = *at_revision;
	int result;

	if (wanted != 0 || consistency == PGRAFT_READ_LOCAL)
	{
		result = pgraft_access_run(access, query, request);
		if (result == PGRAFT_STORE_UNAVAILABLE || (result == PGRAFT_STORE_FUTURE && consistency == PGRAFT_READ_LOCAL))
			pgraft_store_error(result, wanted);
		if (result != PGRAFT_STORE_FUTURE && (consistency == PGRAFT_READ_LOCAL || !pgraft_access_is_checked(access)))
			return result;
	}
	if (consistency != PGRAFT_READ_LOCAL && run_under_lease(access, query, request, &result) &&
		result != PGRAFT_STORE_FUTURE)
		return result;

	for (int retry = 0;; retry++)
	{
		int64 revision = pgraft_barrier();

		*at_revision = wanted != 0 ? wanted : revision;
		result = pgraft_access_run(access, query, request);
		if (result == PGRAFT_STORE_UNAVAILABLE)
			pgraft_store_error(result, *at_revision);
		if (wanted != 0 || result != PGRAFT_STORE_COMPACTED || retry >= COMPACTION_RETRIES)
			return result;
	}
}

static void
begin_reading(PgraftAccess *access, PgraftReadConsistency consistency, PgraftBytes key, bool is_prefix)
{
	pgraft_access_begin(access, consistency == PGRAFT_READ_LOCAL);
	pgraft_access_require(access, PGRAFT_RIGHT_READ, key, is_prefix);
}

/* Fetches a value from the leader. Returns false if the key does not exist. */
static bool
fetch_value(PgraftAccess *access, PgraftBytes key, PgraftBytes *value)
{
	StringInfoData request;
	PgraftResponse response;
	PgraftWireEntry entry;
	int64 count;
	int32 rows;

	pgraft_wire_begin(&request, PGRAFT_OP_RANGE);
	pgraft_wire_put_range(&request, key, PGRAFT_NO_BYTES, 1, 0, value == NULL ? PGRAFT_RANGE_COUNT_ONLY : 0);
	response = pgraft_access_call_raw(access, &request, 0);
	if (pgraft_wire_failed(&response, ERRCODE_PROGRAM_LIMIT_EXCEEDED))
		response = pgraft_access_call_raw(access, &request, PGRAFT_CALL_LARGE);
	pfree(request.data);

	pgraft_wire_open(&response);
	(void) pgraft_wire_get_i64(&response); /* the leader's revision */
	count = pgraft_wire_get_i64(&response);
	(void) pgraft_wire_get_u8(&response); /* more */
	rows = pgraft_wire_get_i32(&response);
	if (value == NULL || rows == 0)
		return count > 0;
	pgraft_wire_get_entry(&response, &entry);
	*value = entry.value;
	return true;
}

/*
 * Reads a key into the current memory context. Returns false if it did not exist.
 * "value" may be NULL. So may "entry", for the current revision only.
 */
bool
pgraft_read_key(PgraftReadConsistency consistency, PgraftBytes key, int64 at_revision, PgraftStoreEntry *entry,
				PgraftBytes *value)
{
	PgraftStoreGet get = {.key = key};
	PgraftAccess access;
	int result;

	Assert(entry != NULL || at_revision == 0);
	begin_reading(&access, consistency, key, false);
	if (value != NULL)
	{
		get.capacity = VALUE_BYTES;
		get.buffer = palloc(get.capacity);
	}
	for (;;)
	{
		get.at_revision = at_revision;
		if (entry != NULL || consistency == PGRAFT_READ_LOCAL)
			result = run_consistently(consistency, &access, pgraft_store_get, &get, &get.at_revision);
		else if (!run_under_lease(&access, pgraft_store_get, &get, &result))
			return fetch_value(&access, key, value);
		if (result != PGRAFT_STORE_TOO_SMALL)
			break;
		get.capacity = get.needed;
		get.buffer = repalloc(get.buffer, get.capacity);
	}
	pgraft_count_read();
	if (result == PGRAFT_STORE_ABSENT)
		return false;
	if (result != MDB_SUCCESS)
		pgraft_store_error(result, get.at_revision);
	if (entry != NULL)
		*entry = get.entry;
	if (value != NULL)
	{
		value->data = get.buffer;
		value->len = get.entry.value_len;
	}
	return true;
}

static void
emit_page(const PgraftStoreScan *scan, PgraftRowSink sink, void *argument)
{
	Size at = 0;

	while (at < scan->used)
	{
		const PgraftStoreEntry *entry = (const PgraftStoreEntry *) (scan->buffer + at);
		PgraftBytes key;
		PgraftBytes value;

		key.data = scan->buffer + at + sizeof(*entry);
		key.len = entry->key_len;
		value.data = key.data + key.len;
		value.len = entry->value_len;
		sink(argument, entry, key, value);
		at += PGRAFT_STORE_ROW_SIZE(entry);
	}
}

/*
 * Passes the rows of a range to "sink". All rows are from the same revision,
 * even if there are several pages.
 */
void
pgraft_read_range(PgraftReadConsistency consistency, const PgraftRange *range, PgraftRowSink sink, void *argument)
{
	PgraftStoreScan scan = {
		.prefix = range->prefix, .at_revision = range->at_revision, .with_values = range->with_values};
	char after[PGRAFT_KEY_MAX];
	int64 left = range->max_rows;
	bool first = true;
	PgraftAccess access;

	begin_reading(&access, consistency, range->prefix, true);
	scan.capacity = PAGE_BYTES;
	scan.buffer = palloc(scan.capacity);
	scan.after = range->start_after;

	while (left > 0 && !scan.done)
	{
		int result;

		scan.max_rows = left;
		if (first)
			result = run_consistently(consistency, &access, pgraft_store_scan, &scan, &scan.at_revision);
		else
			result = pgraft_access_run(&access, pgraft_store_scan, &scan);
		if (result == PGRAFT_STORE_TOO_SMALL)
		{
			/* No row was returned, so the same page is read again. */
			pfree(scan.buffer);
			scan.capacity = scan.needed;
			scan.buffer = palloc(scan.capacity);
			if (first)
				scan.at_revision = range->at_revision;
			continue;
		}
		if (result != MDB_SUCCESS)
			pgraft_store_error(result, scan.at_revision);
		first = false;
		emit_page(&scan, sink, argument);
		left -= scan.rows;
		if (scan.last_len > 0)
		{
			memcpy(after, scan.last, scan.last_len);
			scan.after.data = after;
			scan.after.len = scan.last_len;
		}
		CHECK_FOR_INTERRUPTS();
	}
	pfree(scan.buffer);
	pgraft_count_read();
}

int64
pgraft_read_revision(PgraftReadConsistency consistency)
{
	PgraftStoreTotals totals;
	int result;

	if (consistency == PGRAFT_READ_LOCAL)
		result = pgraft_store_run(NULL, pgraft_store_totals, &totals);
	else if (!run_under_lease(NULL, pgraft_store_totals, &totals, &result))
		return pgraft_barrier();
	if (result != MDB_SUCCESS)
		pgraft_store_error(result, 0);
	return totals.revision;
}
