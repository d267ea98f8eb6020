/* The background worker that sends events and changes of keys as notifications; see notifier.c. */
#ifndef PGRAFT_NOTIFIER_H
#define PGRAFT_NOTIFIER_H

extern void pgraft_notifier_register(void);

/* Entry point, found by name; see notifier.c. */
PGRAFT_NORETURN extern PGDLLEXPORT void pgraft_notifier_main(Datum argument);

#endif /* PGRAFT_NOTIFIER_H */
