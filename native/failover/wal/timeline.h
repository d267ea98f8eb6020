/* A promoted server continues on the timeline of its epoch; see timeline.c. */
#ifndef PGRAFT_TIMELINE_H
#define PGRAFT_TIMELINE_H

extern void pgraft_timeline_install(void);
extern void pgraft_timeline_install_with(void (*at_end)(void));
extern void pgraft_timeline_reserve(int64 epoch);

#endif /* PGRAFT_TIMELINE_H */
