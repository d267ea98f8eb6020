/* Whether this node holds the leader lease; see leader_lease.c. */
#ifndef PGRAFT_LEADER_LEASE_H
#define PGRAFT_LEADER_LEASE_H

/* Lease term and worker epoch in which a linearizable read began. */
typedef struct PgraftLeaderRead
{
	int64 term;
	int64 epoch;
} PgraftLeaderRead;

extern int64 pgraft_leader_lease_term(void);
extern int64 pgraft_leader_lease_remaining(void);
extern bool pgraft_leader_read_begin(PgraftLeaderRead *start);
extern bool pgraft_leader_read_end(const PgraftLeaderRead *start, int64 generation);

#endif /* PGRAFT_LEADER_LEASE_H */
