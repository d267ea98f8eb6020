package org.pgraft.store;

import org.pgraft.shared.version.Version;

/** The counters in the table "meta". Each is stored under its name, in 8 bytes. */
enum Counter {
    /** The version of the cluster, and so of the layout. It is read first, and its format never changes. */
    VERSION("version", Version.V1_0.number()),
    /** Revision of the last change; 1 in an empty store, as in etcd. */
    REVISION("revision", 1),
    /** The oldest revision that can be read. */
    COMPACTED("compacted", 0),
    /** The last pruned revision; at most {@link #COMPACTED}. */
    PRUNED("pruned", 0),
    /** Index of the last applied log entry. */
    APPLIED_INDEX("applied_index", LogPosition.NONE.index()),
    /** Term of the last applied log entry. */
    APPLIED_TERM("applied_term", LogPosition.NONE.term()),
    /** Number of keys. */
    KEYS("keys", 0),
    /** Size of all keys and their current values. */
    KEY_BYTES("key_bytes", 0),
    /** Size of all versions including history, as counted against the quota. */
    STORED_BYTES("stored_bytes", 0),
    /** Size of the current versions, as counted against the quota. */
    LIVE_BYTES("live_bytes", 0),
    /** The quota, in bytes. */
    QUOTA("quota", 2L << 30),
    /** Total number of puts. */
    PUTS("puts", 0),
    /** Total number of deleted keys. */
    DELETES("deletes", 0),
    /** Id of the last granted TTL lease. */
    LAST_LEASE("last_lease", 0),
    /** Incremented by each change of the grants on keys or of their enforcement. Read by sessions. */
    GRANTS_VERSION("grants_version", 0),
    /** 1 while grants on keys are enforced. Read by sessions. */
    GRANTS_ENFORCED("grants_enforced", 0);

    private final String key;
    private final long initial;

    Counter(String key, long initial) {
        this.key = key;
        this.initial = initial;
    }

    String key() {
        return key;
    }

    long initial() {
        return initial;
    }
}
