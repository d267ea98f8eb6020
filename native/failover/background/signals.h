/* Signal handling of pgraft's background workers; see signals.c. */
#ifndef PGRAFT_SIGNALS_H
#define PGRAFT_SIGNALS_H

extern void pgraft_signals_prepare(void (*quit)(int status));

#endif /* PGRAFT_SIGNALS_H */
