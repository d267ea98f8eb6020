package org.pgraft.database.sites;

import java.util.OptionalDouble;
import java.util.OptionalLong;

/**
 * How far another site is behind the primary. Empty values are unknown.
 *
 * @param seconds of its most advanced server
 * @param walUsed the part of {@code max_slot_wal_keep_size} that its least advanced server needs. Beyond 1, the primary
 *     removes WAL that this server lacks
 */
public record SiteLag(String site, OptionalLong seconds, OptionalDouble walUsed) {}
