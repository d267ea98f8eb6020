/* The part of pgraft that runs in a trial start; see start_needs.c. */
#ifndef PGRAFT_START_NEEDS_H
#define PGRAFT_START_NEEDS_H

extern bool pgraft_start_needs_install(void);

#endif /* PGRAFT_START_NEEDS_H */
