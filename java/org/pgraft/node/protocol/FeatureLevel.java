package org.pgraft.node.protocol;

/**
 * The kinds of log entries that a node supports. Each node registers its level. Entries of a newer level are rejected
 * until all members support them, because a member that does not know an entry would get a different state. Stateless.
 */
public final class FeatureLevel {
    /** Version 1.0. */
    public static final int VERSION_1_0 = 1;

    /** The level of this node. */
    public static final int CURRENT = VERSION_1_0;

    private FeatureLevel() {}
}
