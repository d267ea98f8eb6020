/* Replication slots of the members; see slots.c. */
#ifndef PGRAFT_SLOTS_H
#define PGRAFT_SLOTS_H

#include "replication/slot.h"

#include "shmem/shared.h"

/* The highest wal_sender_timeout for the connection of a member. */
#define SENDER_TIMEOUT	  "10s"
#define SENDER_TIMEOUT_MS 10000

extern pid_t pgraft_slot_user(const ReplicationSlot *slot);
extern bool pgraft_slot_is_invalid(const ReplicationSlot *slot);
extern void pgraft_slots_install(void);
extern void pgraft_slots_maintain(int64 following);
extern bool pgraft_slots_peers_changed(void);
extern int pgraft_slots_report(PgraftStandby *standbys);
extern bool pgraft_slots_is_connected(int64 node_id);
extern void pgraft_slots_check_sender(void);

#endif /* PGRAFT_SLOTS_H */
