/* Reads of the key-value store with the requested consistency; see kv_read.c. */
#ifndef PGRAFT_KV_READ_H
#define PGRAFT_KV_READ_H

#include "guc.h"
#include "store/store_query.h"

/* Receives the rows of a scan; key and value are valid during the call. */
typedef void (*PgraftRowSink)(void *argument, const PgraftStoreEntry *entry, PgraftBytes key, PgraftBytes value);

/* The keys and the revision of a scan. */
typedef struct PgraftRange
{
	PgraftBytes prefix;
	PgraftBytes start_after; /* empty: start at the first key */
	int64 max_rows;
	int64 at_revision; /* 0: the current revision */
	bool with_values;
} PgraftRange;

extern bool pgraft_read_key(PgraftReadConsistency consistency, PgraftBytes key, int64 at_revision,
							PgraftStoreEntry *entry, PgraftBytes *value);
extern void pgraft_read_range(PgraftReadConsistency consistency, const PgraftRange *range, PgraftRowSink sink,
							  void *argument);
extern int64 pgraft_read_revision(PgraftReadConsistency consistency);

#endif /* PGRAFT_KV_READ_H */
