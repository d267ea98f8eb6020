/*
 * store_query.h
 *	  Queries of the store: a key, a page of keys, a page of changes, the
 *	  totals.
 *
 * A query runs in an LMDB read transaction (store_reader.h). It may use LMDB
 * and the memory that was passed to it, but no function of PostgreSQL that can
 * raise an error.
 */
#ifndef PGRAFT_STORE_QUERY_H
#define PGRAFT_STORE_QUERY_H

#include "store/store_layout.h"

/* See store_grants.h. */
typedef struct PgraftStoreAuthorization PgraftStoreAuthorization;

typedef int (*PgraftStoreQuery)(PgraftStoreHandle *store, void *request);

/* pgraft_store_get: the newest version of a key at a revision. */
typedef struct PgraftStoreGet
{
	/* request */
	PgraftBytes key;
	int64 at_revision; /* 0: the current revision */
	char *buffer;	   /* receives the value, or NULL */
	Size capacity;
	/* answer */
	PgraftStoreEntry entry;
	Size needed;	/* size of the value if it did not fit */
	int64 revision; /* the store's revision */
} PgraftStoreGet;

/*
 * pgraft_store_scan: a page of the keys with a prefix, in key order. The page
 * ends when the buffer is full, max_rows is reached, or many keys were visited.
 * The next page starts after "last".
 */
typedef struct PgraftStoreScan
{
	/* request; at_revision is fixed by the first page */
	PgraftBytes prefix;
	PgraftBytes after; /* start after this key, unless it is empty */
	int64 at_revision; /* 0: the current revision */
	int64 max_rows;
	bool with_values;
	char *buffer; /* MAXALIGNed */
	Size capacity;
	/* answer */
	Size used;
	int64 rows;
	bool done;				   /* there are no more keys */
	char last[PGRAFT_KEY_MAX]; /* the last key visited */
	int last_len;			   /* 0: none */
	Size needed;			   /* size of the first row if it did not fit */
	int64 revision;			   /* the store's revision */
} PgraftStoreScan;

/*
 * pgraft_store_changes: a page of the changes to the keys with a prefix,
 * starting at a revision, in the order of revisions. The page ends when the
 * buffer is full or many records were visited. It also ends when max_rows is
 * reached, but only between two revisions. The next page starts at "next".
 */
typedef struct PgraftStoreChanges
{
	/* request */
	PgraftBytes prefix;
	PgraftStorePosition from; /* revision 0: start after the current revision */
	int64 max_rows;
	char *buffer; /* MAXALIGNed */
	Size capacity;
	/* answer; same row format as for a scan */
	Size used;
	int64 rows;
	PgraftStorePosition next; /* start of the next page */
	bool done;				  /* there are no more changes */
	bool enough;			  /* max_rows was reached */
	Size needed;			  /* size of the first row if it did not fit */
} PgraftStoreChanges;

/* pgraft_store_totals: the counters of the store. */
typedef struct PgraftStoreTotals
{
	int64 revision;
	int64 compacted;
	int64 applied_index;
	int64 applied_term;
	int64 keys;
	int64 key_bytes;
	int64 puts;
	int64 deletes;
	int64 history; /* all stored versions and tombstones */
} PgraftStoreTotals;

/* Size of a row in the buffer: PgraftStoreEntry, key, value, padding. */
#define PGRAFT_STORE_ROW_SIZE(entry) MAXALIGN(sizeof(PgraftStoreEntry) + (Size) (entry)->key_len + (entry)->value_len)

extern int pgraft_store_get(PgraftStoreHandle *store, void *request);
extern int pgraft_store_scan(PgraftStoreHandle *store, void *request);
extern int pgraft_store_changes(PgraftStoreHandle *store, void *request);
extern int pgraft_store_totals(PgraftStoreHandle *store, void *request);

#endif /* PGRAFT_STORE_QUERY_H */
