/* WAL archiving continues on the next primary; see archive.c. */
#ifndef PGRAFT_ARCHIVE_H
#define PGRAFT_ARCHIVE_H

#include "access/xlogdefs.h"

extern void pgraft_archive_check(int64 unused);
extern XLogRecPtr pgraft_archive_kept_wal(void);
extern void pgraft_archive_take_over(int64 epoch);

#endif /* PGRAFT_ARCHIVE_H */
