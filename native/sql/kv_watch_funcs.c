/*
 * kv_watch_funcs.c
 *	  pgraft_kv_watch(): changes to keys, from a revision on.
 *
 * A watch reads the history in this node's store and waits if there is no change
 * yet.  It returns every change once, ordered by revision, as soon as this node has
 * applied it.  Clients that continue after the last revision they received miss
 * nothing, even on another node.
 *
 * Each page is read with a new check of the grants, so a watch fails soon after the
 * right to read has been revoked.
 */
#include "prelude.h"

#include "funcapi.h"

#include "shmem/status.h"
#include "shmem/text.h"
#include "shmem/watch.h"
#include "sql/arguments.h"
#include "sql/rows.h"
#include "sql/session_wait.h"
#include "store/acl.h"

#define PAGE_BYTES (256 * 1024)

/* The state of a call. */
typedef struct Watch
{
	FunctionCallInfo fcinfo;
	PgraftAccess access;
	PgraftStoreChanges page;
	int64 deadline_ns; /* CLOCK_BOOTTIME */
	int64 rows;		   /* in all pages */
	int64 max_rows;
	int64 revision; /* of the current row */
	PgraftKind kind;
	MemoryContext per_row;
} Watch;

/* Reads the next page.  If the store is not available, waits until the deadline. */
static void
read_page(Watch *watch)
{
	PgraftStoreChanges *page = &watch->page;

	page->max_rows = watch->max_rows - watch->rows;
	for (;;)
	{
		int rc;

		pgraft_watch_arm();
		rc = pgraft_access_run(&watch->access, pgraft_store_changes, page);
		if (rc == MDB_SUCCESS)
			break;
		if (rc == PGRAFT_STORE_UNAVAILABLE && pgraft_session_wait(watch->fcinfo, watch->deadline_ns))
			continue;
		if (rc != PGRAFT_STORE_TOO_SMALL)
			pgraft_store_error(rc, page->from.revision);
		pfree(page->buffer);
		page->capacity = page->needed;
		page->buffer = palloc(page->capacity);
	}
	page->from = page->next;
	watch->rows += page->rows;
	CHECK_FOR_INTERRUPTS();
}

static void
add_change(Watch *watch, const PgraftStoreEntry *entry)
{
	MemoryContext caller = MemoryContextSwitchTo(watch->per_row);
	bool is_put = !PGRAFT_STORE_IS_DELETION(entry);
	PgraftBytes key = {(const char *) (entry + 1), (int) entry->key_len};
	PgraftBytes value = {key.data + key.len, (int) entry->value_len};
	PgraftRow row = {.columns = 0};

	pgraft_row_add_bigint(&row, entry->mod_revision, true);
	pgraft_row_add_text(&row, is_put ? "put" : "delete", true);
	pgraft_row_add(&row, pgraft_datum(key, watch->kind, "key"), true);
	pgraft_row_add(&row, is_put ? pgraft_datum(value, watch->kind, "value") : 0, is_put);
	pgraft_row_add_bigint(&row, entry->version, is_put);
	pgraft_row_add_bigint(&row, entry->create_revision, is_put);
	pgraft_row_add_time(&row, entry->time_ms, true);
	pgraft_row_emit(watch->fcinfo, &row);
	MemoryContextSwitchTo(caller);
	MemoryContextReset(watch->per_row);
}

/* Adds the row that says up to which revision there was no change. */
static void
add_progress(const Watch *watch)
{
	PgraftRow row = {.columns = 0};

	pgraft_row_add_bigint(&row, watch->page.from.revision - 1, true);
	pgraft_row_add_text(&row, "progress", true);
	for (int i = 0; i < 5; i++)
		pgraft_row_add(&row, 0, false);
	pgraft_row_emit(watch->fcinfo, &row);
}

static void
add_page(Watch *watch)
{
	Size at = 0;

	while (at < watch->page.used)
	{
		const PgraftStoreEntry *entry = (const PgraftStoreEntry *) (watch->page.buffer + at);

		watch->revision = entry->mod_revision;
		add_change(watch, entry);
		at += PGRAFT_STORE_ROW_SIZE(entry);
	}
}

/* Names the revision of a row that is not valid text, so that clients can skip it. */
static void
add_error_context(void *argument)
{
	errcontext("change of a key at revision %lld", (long long) ((Watch *) argument)->revision);
}

/* Checks the arguments and prepares the result. */
static void
begin_watch(Watch *watch, FunctionCallInfo fcinfo)
{
	watch->page.prefix = pgraft_prefix_argument(fcinfo, 0, watch->kind);
	pgraft_access_begin(&watch->access, true);
	pgraft_access_require(&watch->access, PGRAFT_RIGHT_READ, watch->page.prefix, true);
	watch->page.from.revision =
		pgraft_position_argument(fcinfo, 1, "from_revision", "Use 0 to start with the next change.");
	watch->deadline_ns = pgraft_boottime() + pgraft_timeout_argument(fcinfo, 2);
	pgraft_not_null(fcinfo, 3, "max_events");
	watch->max_rows = PG_GETARG_INT32(3);
	if (watch->max_rows <= 0)
		ereport(ERROR, (errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("max_events must be at least 1")));

	InitMaterializedSRF(fcinfo, 0);
	watch->per_row = AllocSetContextCreate(CurrentMemoryContext, "pgraft changes", ALLOCSET_DEFAULT_SIZES);
	watch->page.capacity = PAGE_BYTES;
	watch->page.buffer = palloc(watch->page.capacity);
}

static Datum
kv_watch(FunctionCallInfo fcinfo, PgraftKind kind)
{
	Watch watch = {.fcinfo = fcinfo, .kind = kind};
	ErrorContextCallback context = {.previous = error_context_stack, .callback = add_error_context, .arg = &watch};

	pgraft_require_preload();
	begin_watch(&watch, fcinfo);
	do
	{
		read_page(&watch);
		error_context_stack = &context;
		add_page(&watch);
		error_context_stack = context.previous;
		if (watch.rows == 0 && watch.page.done && !pgraft_session_wait(fcinfo, watch.deadline_ns))
			break;
	} while (watch.rows == 0 || !(watch.page.done || watch.page.enough));

	if (watch.rows == 0)
		add_progress(&watch);
	pgraft_count_read();
	return (Datum) 0;
}

PGRAFT_TEXT_AND_BYTEA(pgraft_kv_watch, kv_watch);
