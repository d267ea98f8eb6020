/*
 * notify_keys.c
 *	  Notifications about changes of keys, sent by the notifier (notifier.c).
 *
 * Like a watch of a session (kv_watch_funcs.c), it reads the history of this
 * node's store from a revision on, and the next change wakes it. Shared memory
 * contains the next revision to send. It is updated after each commit, so a
 * restarted notifier continues there. If only some of the changes of a revision
 * were sent, all of them are sent again.
 *
 * Threads: the notifier's only thread.  Locks: those of PostgreSQL for NOTIFY.
 */
#include "prelude.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "guc.h"
#include "notifier/notify_keys.h"
#include "shmem/shared.h"
#include "shmem/text.h"
#include "shmem/watch.h"
#include "store/store_reader.h"

#define PAGE_BYTES (256 * 1024)
#define PAGE_ROWS  1000

/*
 * Keys have at most 480 bytes, so every payload fits into a notification, even
 * with escapes.
 */
#define STATEMENT \
	"SELECT pg_catalog.pg_notify('pgraft_keys', pg_catalog.json_strip_nulls(pg_catalog.json_build_object(" \
	"'revision', $1, 'event', $2, 'key', $3, 'key_base64', pg_catalog.encode($4, 'base64')))::pg_catalog.text)"

#define ARGUMENTS 4

/* Buffer for one page of changes. It grows to the size of the largest row. */
static PgraftStoreChanges page;

/*
 * Whether changes are missing that were not reported yet. Remains set if the
 * store is unavailable meanwhile.
 */
static bool gap = false;

/* Temporary memory, reset after each call. */
static MemoryContext call_context;

static PgraftBytes
prefix(void)
{
	PgraftBytes bytes = {pgraft_notify_keys, (int) strlen(pgraft_notify_keys)};

	if (strcmp(pgraft_notify_keys, "*") == 0)
		bytes.len = 0;
	return bytes;
}

/* Sends one change. If entry is NULL, reports that changes are missing. */
static void
send_change(int64 revision, const PgraftStoreEntry *entry)
{
	static Oid types[ARGUMENTS] = {INT8OID, TEXTOID, TEXTOID, BYTEAOID};
	char nulls[ARGUMENTS + 1] = "  nn";
	Datum values[ARGUMENTS] = {0};
	int result;

	values[0] = Int64GetDatum(revision);
	if (entry == NULL)
		values[1] = CStringGetTextDatum("gap");
	else
	{
		PgraftBytes key = {(const char *) (entry + 1), (int) entry->key_len};
		char *text = pgraft_text_or_null(key);
		int place = text != NULL ? 2 : 3;

		values[1] = CStringGetTextDatum(PGRAFT_STORE_IS_DELETION(entry) ? "delete" : "put");
		values[place] = text != NULL ? CStringGetTextDatum(text) : pgraft_datum(key, PGRAFT_BINARY, "key");
		nulls[place] = ' ';
	}
	result = SPI_execute_with_args(STATEMENT, ARGUMENTS, types, values, nulls, false, 0);
	if (result != SPI_OK_SELECT)
		elog(ERROR, "could not send key notification: %s", SPI_result_code_string(result));
}

/* Sends the changes in the page, after a gap if there is one, in one transaction. */
static void
send_page(void)
{
	Size at = 0;

	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	if (SPI_connect() != SPI_OK_CONNECT)
		elog(ERROR, "could not send key notification: SPI_connect failed");
	if (gap)
		send_change(page.from.revision - 1, NULL);
	while (at < page.used)
	{
		const PgraftStoreEntry *entry = (const PgraftStoreEntry *) (page.buffer + at);

		send_change(entry->mod_revision, entry);
		at += PGRAFT_STORE_ROW_SIZE(entry);
	}
	SPI_finish();
	PopActiveSnapshot();
	CommitTransactionCommand();
	gap = false;
}

/*
 * Reads a page. Returns false if the store is unavailable. If the history was
 * compacted, sets "gap" and continues after the current revision.
 */
static bool
read_page(void)
{
	for (;;)
	{
		int rc = pgraft_store_run(NULL, pgraft_store_changes, &page);

		switch (rc)
		{
			case MDB_SUCCESS:
				return true;
			case PGRAFT_STORE_TOO_SMALL:
				pfree(page.buffer);
				page.capacity = page.needed;
				page.buffer = MemoryContextAlloc(TopMemoryContext, page.capacity);
				break;
			case PGRAFT_STORE_COMPACTED:
				page.from.revision = 0;
				page.from.sub = 0;
				gap = true;
				break;
			case PGRAFT_STORE_UNAVAILABLE:
			case PGRAFT_STORE_FUTURE:
				/* The store is being rebuilt and will contain the revision later. */
				return false;
			default:
				pgraft_store_error(rc, page.from.revision);
		}
	}
}

/* Called once when the notifier starts. */
void
pgraft_notify_keys_begin(void)
{
	call_context = AllocSetContextCreate(TopMemoryContext, "pgraft changes", ALLOCSET_SMALL_SIZES);
	page.prefix = prefix();
	page.max_rows = PAGE_ROWS;
	page.capacity = PAGE_BYTES;
	page.buffer = MemoryContextAlloc(TopMemoryContext, page.capacity);
	page.from.revision = (int64) pg_atomic_read_u64(&pgraft_events_area()->notified_revision);
	page.from.sub = 0;
}

/*
 * Sends all new changes. Returns false if there are none; then the next change
 * wakes this process.
 */
bool
pgraft_notify_keys_send(void)
{
	bool sent = false;
	MemoryContext caller = MemoryContextSwitchTo(call_context);

	pgraft_watch_arm();
	while (read_page())
	{
		if (gap)
			page.from = page.next;
		if (page.rows > 0 || gap)
		{
			send_page();
			sent = true;
		}
		page.from = page.next;
		pg_atomic_write_u64(&pgraft_events_area()->notified_revision, (uint64) page.from.revision);
		CHECK_FOR_INTERRUPTS();
		/* The end of a transaction changes the memory context. */
		MemoryContextSwitchTo(call_context);
		if (page.done)
			break;
	}
	MemoryContextSwitchTo(caller);
	MemoryContextReset(call_context);
	return sent;
}
