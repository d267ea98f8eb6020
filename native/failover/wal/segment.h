/* The segment in which a timeline has forked; see segment.c. */
#ifndef PGRAFT_SEGMENT_H
#define PGRAFT_SEGMENT_H

#include "access/xlogdefs.h"

extern void pgraft_segment_copy_start(TimeLineID timeline, XLogRecPtr start);
extern XLogRecPtr pgraft_segment_first_missing(TimeLineID timeline, XLogRecPtr start);

#endif /* PGRAFT_SEGMENT_H */
