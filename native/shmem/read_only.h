/* Rejects writes to the cluster in read-only transactions; see read_only.c. */
#ifndef PGRAFT_READ_ONLY_H
#define PGRAFT_READ_ONLY_H

extern void pgraft_prevent_write(const char *function);

#endif /* PGRAFT_READ_ONLY_H */
