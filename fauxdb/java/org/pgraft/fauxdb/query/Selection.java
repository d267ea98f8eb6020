package org.pgraft.fauxdb.query;

import java.util.Set;

/**
 * The top-level fields that a projection reads. Its result is the same if the other fields are missing in its input.
 *
 * @param keep whether the names are those of the fields that are needed, or of those that are not. {@code _id} is
 *     always needed
 */
public record Selection(Set<String> names, boolean keep) {
    public static final Selection ALL = new Selection(Set.of(), false);

    /** For a caller that needs no field at all, not even {@code _id}. */
    public static final Selection NONE = new Selection(Set.of(), true);
}
