/* Checks the operating system's limits for the worker; see process_limits.c. */
#ifndef PGRAFT_PROCESS_LIMITS_H
#define PGRAFT_PROCESS_LIMITS_H

extern const char *pgraft_process_limits_check(void);

#endif /* PGRAFT_PROCESS_LIMITS_H */
