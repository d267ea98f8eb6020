/* Finds errors with which this server would not start again; see start_check.c. */
#ifndef PGRAFT_START_CHECK_H
#define PGRAFT_START_CHECK_H

#include "utils/guc.h"

/* Set for a trial start.  Its value is the real data directory. */
#define PGRAFT_TRIAL_VARIABLE "PGRAFT_TRIAL_START"

extern bool pgraft_start_check_has_failed(const ConfigVariable *settings);
extern char *pgraft_start_check_command(void);
extern bool pgraft_start_check_round(bool restarting);
extern bool pgraft_start_check_is_pending(void);

#endif /* PGRAFT_START_CHECK_H */
