package org.pgraft.fauxdb.replica;

import java.time.Instant;

/**
 * What this instance knows about its PostgreSQL server.
 *
 * @param timeline the timeline of a primary, which is the epoch in a pgraft cluster; otherwise 0
 * @param lastWrite the time up to which the server is known to have all writes
 * @param problem why the server is unavailable; otherwise empty
 * @param version increases when the role or the timeline changes
 */
public record Status(Role role, long timeline, Instant lastWrite, String problem, long version) {
    public enum Role {
        PRIMARY,
        SECONDARY,
        UNAVAILABLE
    }
}
