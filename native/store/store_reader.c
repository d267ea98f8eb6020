/*
 * store_reader.c
 *	  Read-only access of a session to the store in LMDB.
 *
 * The worker's engine writes the store, and any number of sessions read it at
 * the same time. A session opens the LMDB environment at its first read,
 * because LMDB environments must not be used after a fork. It keeps one read
 * transaction, which it renews for each query and resets immediately
 * afterwards; an open transaction would prevent the writer from reusing pages.
 * Between renewal and reset, no code can raise an error or be interrupted: the
 * query copies its result to memory that was allocated before.
 *
 * When the engine replaces the store after installing a snapshot, the store
 * gets a new generation. The session opens it at its next read. Idle sessions
 * release the old generation, too (store_release.c).
 *
 * sigbus_guard.c detects corruption of the file (truncation, changed bits, disk
 * errors). The session then reports the corruption to the worker and raises an
 * error at each read until the worker has rebuilt the store.
 *
 * At exit, a session ends the transaction but does not close the environment.
 * When the last process closes an environment, LMDB destroys the mutexes in the
 * lock file, and the worker may be opening the environment at that time.
 *
 * Threads: a backend's only thread.  Locks: the mutex of LMDB's reader table,
 * once per session and generation. The mutex is robust: it is released if its
 * owner crashes.
 */
#include "prelude.h"

#include "storage/fd.h"

#include "guc.h"
#include "shmem/corruption_report.h"
#include "shmem/shared.h"
#include "shmem/status.h"
#include "store/sigbus_guard.h"
#include "store/store_grants.h"
#include "store/store_reader.h"
#include "store/store_release.h"

/* Open files per environment: data.mdb and lock.mdb. */
#define FILES_PER_ENVIRONMENT 2

/* Greater than the number of tables, so that a newer version can add tables. */
#define TABLES_MAX 16

/*
 * Identifies a store by its generation and the epoch of the worker that uses it.
 * Generation numbers restart at 1 if the directory is deleted.
 */
typedef struct StoreId
{
	int64 generation;
	int64 epoch;
} StoreId;

static PgraftStoreHandle store;
static uint64 openings = 0;
static StoreId opened;	  /* generation 0: none */
static StoreId corrupted; /* the same */
static bool cleanup_registered = false;

/* Why the last query returned PGRAFT_STORE_UNAVAILABLE. */
static const char *reason;

/* ---------- opening and closing ---------- */

static void
assertion_failed(MDB_env *env, const char *message)
{
	pgraft_guard_assertion(message);
}

/* argument: the path */
static int
open_files(void *argument)
{
	int rc;

	rc = mdb_env_create(&store.env);
	if (rc == MDB_SUCCESS)
		rc = mdb_env_set_maxdbs(store.env, TABLES_MAX);
	if (rc == MDB_SUCCESS)
		rc = mdb_env_set_assert(store.env, assertion_failed);
	if (rc == MDB_SUCCESS)
		rc = mdb_env_open(store.env, (const char *) argument, MDB_RDONLY | MDB_NOTLS, 0600);
	return rc;
}

/* Reads the pages that every transaction reads first. */
static int
touch_first_pages(void *argument)
{
	MDB_envinfo info;

	return mdb_env_info(store.env, &info);
}

static int
begin_transaction(void *argument)
{
	return mdb_txn_begin(store.env, NULL, MDB_RDONLY, (MDB_txn **) argument);
}

/*
 * Opens the tables and commits the transaction, so that the table handles
 * remain valid.
 */
static int
open_tables(void *argument)
{
	int rc;

	rc = pgraft_store_open_tables(&store, store.txn);
	if (rc == MDB_SUCCESS)
		rc = mdb_txn_commit(store.txn);
	else
		mdb_txn_abort(store.txn);
	store.txn = NULL;
	return rc;
}

static const struct
{
	MDB_cursor **cursor;
	const MDB_dbi *table;
} cursors[] = {{&store.scan, &store.keys},
			   {&store.lookup, &store.keys},
			   {&store.history, &store.revisions},
			   {&store.grants, &store.grant_table}};

/* Opens the cursors and resets the transaction. */
static int
open_cursors(void *argument)
{
	int rc = MDB_SUCCESS;

	for (int i = 0; i < (int) lengthof(cursors) && rc == MDB_SUCCESS; i++)
		rc = mdb_cursor_open(store.txn, *cursors[i].table, cursors[i].cursor);
	mdb_txn_reset(store.txn);
	return rc;
}

static int
close_all(void *argument)
{
	for (int i = 0; i < (int) lengthof(cursors); i++)
		if (*cursors[i].cursor != NULL)
			mdb_cursor_close(*cursors[i].cursor);
	if (store.txn != NULL)
		mdb_txn_abort(store.txn);
	if (store.env != NULL)
		mdb_env_close(store.env);
	return MDB_SUCCESS;
}

/* Runs a function under the guard, and ignores errors. */
static void
try_step(PgraftGuarded step)
{
	PgraftFault fault;
	int rc;

	(void) pgraft_guarded(step, NULL, &rc, &fault);
}

static void
close_store(void)
{
	try_step(close_all);
	for (int i = 0; i < FILES_PER_ENVIRONMENT; i++)
		ReleaseExternalFD();
	memset(&store, 0, sizeof(store));
	opened.generation = 0;
}

/* Ends the transaction, which frees this session's slot in the reader table. */
static int
end_transaction(void *argument)
{
	if (store.txn != NULL)
		mdb_txn_abort(store.txn);
	return MDB_SUCCESS;
}

/* before_shmem_exit */
static void
release_at_exit(int code, Datum argument)
{
	if (opened.generation != 0)
		try_step(end_transaction);
	store.txn = NULL;
	opened.generation = 0;
	pgraft_store_release_end();
}

/* Registers the cleanup at the end of the session, before its first read. */
static void
register_cleanup(void)
{
	if (cleanup_registered)
		return;
	before_shmem_exit(release_at_exit, (Datum) 0);
	pgraft_store_release_begin(pgraft_store_close_replaced);
	cleanup_registered = true;
}

PGRAFT_NORETURN static void
raise_corrupted(const char *detail)
{
	ereport(ERROR,
			(errcode(ERRCODE_DATA_CORRUPTED), errmsg("pgraft store is corrupted"), errdetail_internal("%s", detail),
			 errhint("The worker rebuilds the store from a snapshot and the log. Retry later, and check the disk for "
					 "errors.")));
}

/*
 * Stops using a corrupted generation and raises the error. The mapping and its
 * two files stay open, because LMDB's state is unknown.
 */
PGRAFT_NORETURN static void
give_up(int64 generation, const char *why)
{
	try_step(end_transaction);
	memset(&store, 0, sizeof(store));
	opened.generation = 0;
	corrupted = (StoreId) {generation, pgraft_worker_epoch()};
	pgraft_corruption_report(generation);
	raise_corrupted(psprintf("Generation %lld cannot be read: %s.", (long long) generation, why));
}

/* Whether an LMDB result means that the file is corrupted. */
static bool
is_corruption(int rc)
{
	switch (rc)
	{
		case PGRAFT_STORE_CORRUPT:
		case MDB_CORRUPTED:
		case MDB_PAGE_NOTFOUND:
		case MDB_INVALID:
		case MDB_PANIC:
		case MDB_CURSOR_FULL:
		case MDB_BAD_TXN:
		case MDB_INCOMPATIBLE:
		case EIO:
			return true;
		default:
			return false;
	}
}

static const char *
describe(int rc)
{
	return rc == PGRAFT_STORE_CORRUPT ? "inconsistent records" : mdb_strerror(rc);
}

/* Runs a function under the guard and raises an error if the store is corrupted. */
static int
guarded_step(PgraftGuarded step, void *argument, int64 generation)
{
	PgraftFault fault;
	int rc = MDB_SUCCESS;

	if (!pgraft_guarded(step, argument, &rc, &fault))
		give_up(generation, pstrdup(fault.text));
	return rc;
}

/*
 * Begins a transaction. LMDB takes the mutex of the reader table for this. The
 * pages of the store were read just before, so a fault here means that the lock
 * file is corrupted. Then the session must exit, because only this releases the
 * mutex.
 */
static int
guarded_begin(MDB_txn **txn)
{
	PgraftFault fault;
	int rc = MDB_SUCCESS;

	if (!pgraft_guarded(begin_transaction, txn, &rc, &fault))
		ereport(FATAL,
				(errcode(ERRCODE_DATA_CORRUPTED), errmsg("could not read lock file of pgraft store: %s", fault.text)));
	return rc;
}

static StoreId
current_store(void)
{
	StoreId current;

	do
	{
		current.epoch = pgraft_worker_epoch();
		pg_read_barrier();
		current.generation = pgraft_store_generation();
		pg_read_barrier();
	} while (pgraft_worker_epoch() != current.epoch);
	return current;
}

/* Opens a store. Returns false and sets "reason" if this is not possible now. */
static bool
open_store(StoreId wanted)
{
	char path[MAXPGPATH];
	int rc;
	int files = 0;

	while (files < FILES_PER_ENVIRONMENT && AcquireExternalFD())
		files++;
	if (files < FILES_PER_ENVIRONMENT)
	{
		while (files-- > 0)
			ReleaseExternalFD();
		reason = "the session has too many open files";
		return false;
	}

	snprintf(path, sizeof(path), "%s/store/%lld", pgraft_data_directory(), (long long) wanted.generation);
	memset(&store, 0, sizeof(store));
	store.opening = ++openings;
	rc = guarded_step(open_files, path, wanted.generation);
	if (rc == MDB_SUCCESS)
		rc = guarded_step(touch_first_pages, NULL, wanted.generation);
	if (rc == MDB_SUCCESS)
		rc = guarded_begin(&store.txn);
	if (rc == MDB_SUCCESS)
		rc = guarded_step(open_tables, NULL, wanted.generation);
	if (rc == MDB_SUCCESS)
		rc = guarded_begin(&store.txn);
	if (rc == MDB_SUCCESS)
		rc = guarded_step(open_cursors, NULL, wanted.generation);
	if (rc == MDB_SUCCESS)
	{
		opened = wanted;
		return true;
	}
	close_store();
	if (is_corruption(rc))
		give_up(wanted.generation, describe(rc));
	reason = describe(rc);
	return false;
}

/* ---------- queries ---------- */

/* Arguments of run_query(). */
typedef struct GuardedQuery
{
	PgraftStoreAuthorization *authorization; /* NULL: not required */
	PgraftStoreQuery query;
	void *request;
} GuardedQuery;

/* Renews the transaction, runs the query and resets the transaction. */
static int
run_query(void *argument)
{
	GuardedQuery *guarded = argument;
	int rc;

	rc = mdb_txn_renew(store.txn);
	if (rc != MDB_SUCCESS)
		return rc;
	for (int i = 0; i < (int) lengthof(cursors) && rc == MDB_SUCCESS; i++)
		rc = mdb_cursor_renew(store.txn, *cursors[i].cursor);
	if (rc == MDB_SUCCESS && guarded->authorization != NULL)
		rc = pgraft_store_check_authorization(&store, guarded->authorization);
	if (rc == MDB_SUCCESS)
		rc = guarded->query(&store, guarded->request);
	/* LMDB releases the snapshot without a barrier.  The engine could reuse a page before it has been read. */
	pg_memory_barrier();
	mdb_txn_reset(store.txn);
	return rc;
}

static bool
is_same(StoreId a, StoreId b)
{
	return a.generation == b.generation && a.epoch == b.epoch;
}

/* Closes the store if it has been replaced. Raises no error. */
void
pgraft_store_close_replaced(void)
{
	if (opened.generation != 0 && !is_same(opened, current_store()))
		close_store();
}

/* Opens the current store if necessary. Returns false and sets "reason" on failure. */
static bool
open_current(StoreId current)
{
	if (current.generation == 0)
	{
		reason = "the pgraft worker has not opened the store yet, or is rebuilding it";
		return false;
	}
	if (is_same(current, corrupted))
		raise_corrupted(psprintf("An earlier read of generation %lld failed.", (long long) current.generation));
	if (is_same(current, opened))
		return true;
	if (opened.generation != 0)
		close_store();
	return open_store(current);
}

int
pgraft_store_run(PgraftStoreAuthorization *authorization, PgraftStoreQuery query, void *request)
{
	GuardedQuery guarded = {authorization, query, request};
	StoreId current;
	int rc;

	pgraft_require_preload();
	register_cleanup();
	current = current_store();
	if (!open_current(current))
	{
		/* The generation may have been replaced during the attempt to open it. */
		int64 tried = current.generation;

		current = current_store();
		if (current.generation == tried || !open_current(current))
			return PGRAFT_STORE_UNAVAILABLE;
	}

	rc = guarded_step(run_query, &guarded, current.generation);
	if (rc == MDB_BAD_RSLOT || rc == MDB_MAP_RESIZED)
	{
		/*
		 * Either LMDB considered this process dead and freed its slot in the
		 * reader table, or the writer has enlarged the map. LMDB could resize
		 * the map in place, but if that fails, the old address is no longer
		 * mapped.
		 */
		close_store();
		if (!open_current(current))
			return PGRAFT_STORE_UNAVAILABLE;
		rc = guarded_step(run_query, &guarded, current.generation);
	}
	if (is_corruption(rc))
		give_up(current.generation, describe(rc));
	return rc;
}

/* Returns the generation that the last query has read. */
int64
pgraft_store_opened(void)
{
	return opened.generation;
}

/* Raises the error for a result other than success and PGRAFT_STORE_ABSENT. */
void
pgraft_store_error(int result, int64 at_revision)
{
	switch (result)
	{
		case PGRAFT_STORE_COMPACTED:
			ereport(ERROR, (errcode(PGRAFT_ERRCODE_REVISION),
							errmsg("revision %lld has been compacted", (long long) at_revision),
							errhint("Use a later revision. pgraft_kv_get_stats() shows the compacted revision.")));
			break;
		case PGRAFT_STORE_FUTURE:
			ereport(ERROR, (errcode(PGRAFT_ERRCODE_REVISION),
							errmsg("revision %lld does not exist yet", (long long) at_revision)));
			break;
		case PGRAFT_STORE_UNAVAILABLE:
			ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE), errmsg("pgraft store is unavailable"),
							errdetail("Reason: %s.", reason),
							errhint("Check the state of the worker with pgraft_node_status().")));
			break;
		default:
			ereport(ERROR,
					(errcode(ERRCODE_INTERNAL_ERROR), errmsg("could not read pgraft store: %s", describe(result))));
	}
	pg_unreachable();
}
