/* TTL leases: requests, and the leases that are revoked when the session ends; see kv_lease.c. */
#ifndef PGRAFT_KV_LEASE_H
#define PGRAFT_KV_LEASE_H

extern int64 pgraft_kv_lease_grant(int64 ttl_ms);
extern int64 pgraft_kv_lease_keep_alive(int64 lease);
extern int64 pgraft_kv_lease_revoke(int64 lease);

extern void pgraft_kv_lease_install_hook(void);
extern void pgraft_kv_lease_bind(int64 lease);
extern void pgraft_kv_lease_unbind(int64 lease);
extern void pgraft_kv_lease_abandon(int64 lease);

#endif /* PGRAFT_KV_LEASE_H */
