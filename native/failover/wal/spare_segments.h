/* WAL files that would delay a promotion; see spare_segments.c. */
#ifndef PGRAFT_SPARE_SEGMENTS_H
#define PGRAFT_SPARE_SEGMENTS_H

extern void pgraft_spare_segments_set_aside(void);
extern void pgraft_spare_segments_remove_one(void);

#endif /* PGRAFT_SPARE_SEGMENTS_H */
