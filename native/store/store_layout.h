/*
 * store_layout.h
 *	  Format of the store in LMDB: tables, counters and versions of keys.
 *
 * The functions return LMDB codes or the codes below, and never raise an error.
 * They are for use in queries (store_query.h).
 */
#ifndef PGRAFT_STORE_LAYOUT_H
#define PGRAFT_STORE_LAYOUT_H

#include <lmdb.h>

#include "shmem/wire.h"

/* Results of a query in addition to LMDB's codes, in a range that LMDB does not use. */
#define PGRAFT_STORE_ABSENT			1000001 /* the key did not exist */
#define PGRAFT_STORE_TOO_SMALL		1000002 /* the buffer is too small; see "needed" */
#define PGRAFT_STORE_COMPACTED		1000003 /* the revision has been compacted */
#define PGRAFT_STORE_FUTURE			1000004 /* the revision is not applied here yet */
#define PGRAFT_STORE_CORRUPT		1000005 /* the file is corrupted */
#define PGRAFT_STORE_GRANTS_CHANGED 1000007 /* the rights must be checked again */

/* An environment opened read-only, with its tables, transaction and cursors. */
typedef struct PgraftStoreHandle
{
	MDB_env *env;
	MDB_txn *txn;
	MDB_dbi meta;
	MDB_dbi keys;
	MDB_dbi revisions;
	MDB_dbi grant_table;
	uint64 opening;		 /* unique number of this opening */
	MDB_cursor *scan;	 /* iterates over keys */
	MDB_cursor *lookup;	 /* finds the revision of one key */
	MDB_cursor *history; /* iterates over revisions */
	MDB_cursor *grants;	 /* iterates over grants */
} PgraftStoreHandle;

/* Metadata of one version of a key. */
typedef struct PgraftStoreEntry
{
	int64 create_revision;
	int64 mod_revision;
	int64 version;
	int64 lease;
	int64 create_time_ms;
	int64 time_ms;
	uint32 key_len;
	uint32 value_len;
} PgraftStoreEntry;

#define PGRAFT_STORE_IS_DELETION(entry) ((entry)->version == 0)

/* Position of a version's record: the key of the table "rev". */
typedef struct PgraftStorePosition
{
	int64 revision;
	uint32 sub; /* number of the record in the revision */
} PgraftStorePosition;

/* Size of an encoded position, in bytes. */
#define PGRAFT_STORE_POSITION_SIZE 12

extern int pgraft_store_open_tables(PgraftStoreHandle *store, MDB_txn *txn);
extern int pgraft_store_read_meta(PgraftStoreHandle *store, const char *name, int64 *value);
extern int pgraft_store_resolve_revision(PgraftStoreHandle *store, int64 *at_revision, int64 *revision);
extern void pgraft_store_write_position(PgraftStorePosition at, unsigned char *position);
extern int pgraft_store_read_position(MDB_val key, PgraftStorePosition *at);
extern int pgraft_store_find_version(PgraftStoreHandle *store, MDB_val key, int64 at_revision, unsigned char *position);
extern int pgraft_store_parse_record(MDB_val data, int64 revision, PgraftStoreEntry *entry, const char **key,
									 const char **value);
extern int pgraft_store_read_version(PgraftStoreHandle *store, MDB_val wanted_key, const unsigned char *position,
									 PgraftStoreEntry *entry, const char **value);

#endif /* PGRAFT_STORE_LAYOUT_H */
