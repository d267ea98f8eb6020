package org.pgraft.node.protocol;

/** Limits of requests and of the store. All nodes of a cluster must have the same limits. */
public final class Limits {
    /** Longest key, in bytes. LMDB's limit is 511; the rest is used by the indexes. */
    public static final int KEY_BYTES_MAX = 480;

    /** Longest value, in bytes. */
    public static final int VALUE_BYTES_MAX = 1 << 20;

    /** Longest request, in bytes. */
    public static final int REQUEST_BYTES_MAX = 1_245_184;

    /** Longest response, in bytes. */
    public static final int RESPONSE_BYTES_MAX = 1_245_184;

    /** Longest batch, as the sum of its requests in bytes. A batch is one log entry. */
    public static final int BATCH_BYTES_MAX = 1_536_000;

    /** Longest log entry, in bytes. It is longer than any batch, so that no entry is rejected because of its size. */
    public static final int ENTRY_BYTES_MAX = 2 << 20;

    /** Longest message between members, in bytes. It contains log entries or a part of a snapshot. */
    public static final int MESSAGE_BYTES_MAX = 4 << 20;

    /** Longest result of a batch, in bytes. It is sent in one message and kept for retries. */
    public static final int BATCH_RESULT_BYTES_MAX = 2 << 20;

    /** Most members of a cluster. Each member makes each write more expensive. */
    public static final int MEMBERS_MAX = 31;

    /** Most comparisons, and most operations per branch, in a transaction, as in etcd. */
    public static final int TXN_OPS_MAX = 128;

    /** Most puts in one request. */
    public static final int PUTS_MAX = 10_000;

    /** Most TTL leases at a time. The leader checks each of them several times a second. */
    public static final int LEASES_MAX = 10_000;

    /** Most keys of a lease. One log entry deletes them, and one response lists them. */
    public static final int LEASE_KEYS_MAX = 2_000;

    /** Shortest time to live of a lease, in milliseconds. A shorter lease would expire at each change of the leader. */
    public static final long LEASE_MILLIS_MIN = 1_000;

    /** Longest time to live of a lease, in milliseconds (366 days). */
    public static final long LEASE_MILLIS_MAX = 366L * 24 * 60 * 60 * 1000;

    /** Most grants on keys. Sessions keep all of them in memory and search them linearly. */
    public static final int GRANTS_MAX = 1_000;

    /** Longest name of a role, in bytes, as in PostgreSQL. */
    public static final int ROLE_BYTES_MAX = 63;

    private Limits() {}
}
