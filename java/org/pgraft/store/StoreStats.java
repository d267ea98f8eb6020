package org.pgraft.store;

/**
 * Statistics of the store after one log entry.
 *
 * @param compactedRevision the oldest revision that can be read
 * @param keyBytes size of all keys and their current values, in bytes
 * @param storedBytes size of keys and history, as counted against the quota, in bytes
 * @param usedBytes size of keys without history, as counted against the quota; writes that would exceed the quota are
 *     rejected
 * @param quota the quota, in bytes
 * @param puts total number of puts
 * @param deletes total number of deleted keys
 */
public record StoreStats(
        LogPosition position,
        long revision,
        long compactedRevision,
        long keys,
        long keyBytes,
        long storedBytes,
        long usedBytes,
        long quota,
        long puts,
        long deletes) {}
