/* Proves that clients can use this server; see probe.c. */
#ifndef PGRAFT_PROBE_H
#define PGRAFT_PROBE_H

extern PGDLLEXPORT void pgraft_probe_main(Datum argument);
extern void pgraft_probe_register(void);
extern void pgraft_probe_see_wal(void);

#endif /* PGRAFT_PROBE_H */
