/* Returns memory faults of a function as errors; see sigbus_guard.c. */
#ifndef PGRAFT_SIGBUS_GUARD_H
#define PGRAFT_SIGBUS_GUARD_H

typedef struct PgraftFault
{
	char text[256];
} PgraftFault;

typedef int (*PgraftGuarded)(void *argument);

extern bool pgraft_guarded(PgraftGuarded body, void *argument, int *result, PgraftFault *fault);
extern void pgraft_guard_assertion(const char *message);

#endif /* PGRAFT_SIGBUS_GUARD_H */
