package org.pgraft.database.localserver;

import java.util.Locale;
import java.util.regex.Pattern;

/** The name of a member's replication slots and connections. */
public final class SlotName {
    private static final String PREFIX = "pgraft_";

    /** PostgreSQL's limit for names. */
    private static final int LENGTH_MAX = 63;

    private static final Pattern NOT_ALLOWED = Pattern.compile("[^a-z0-9_]");

    private SlotName() {}

    /** Whether a slot belongs to a member. */
    public static boolean isOfMember(String slot) {
        return slot.startsWith(PREFIX);
    }

    /**
     * Returns {@code pgraft_NAME}. PostgreSQL allows only lower-case letters, digits and underscores. If the name
     * contains others or is too long, it is changed, and the node id makes it unique.
     */
    public static String of(int node, String name) {
        final String allowed =
                NOT_ALLOWED.matcher(name.toLowerCase(Locale.ROOT)).replaceAll("_");
        final String slot = PREFIX + allowed;
        if (!name.isEmpty() && allowed.equals(name) && slot.length() <= LENGTH_MAX) {
            return slot;
        }
        final String suffix = "_" + node;
        return slot.substring(0, Math.min(slot.length(), LENGTH_MAX - suffix.length())) + suffix;
    }
}
