package org.pgraft.database.health.requirements;

/**
 * The logical replication slots of a server that subscribers can use. A copy counts when it is ready. Immutable.
 *
 * @param failover how many have the option {@code failover}, so that standbys copy them
 * @param digest a hash of the names of these, in any order
 * @param local how many others there are. They stay on this server
 * @param firstLocal the name of one of these; empty if there is none
 * @param copying whether the settings of the server let it copy slots while it is a standby
 */
public record LogicalSlots(int failover, long digest, int local, String firstLocal, boolean copying) {
    /** No slots. */
    public static final LogicalSlots NONE = new LogicalSlots(0, 0, 0, "", false);

    /** Whether this standby has a copy of each slot of the primary that can be copied. */
    public boolean hasCopiesOf(LogicalSlots primary) {
        return primary.failover == 0 || (failover == primary.failover && digest == primary.digest);
    }

    /** Whether all subscribers of the primary can continue on this standby. */
    public boolean replaces(LogicalSlots primary) {
        return primary.local == 0 && hasCopiesOf(primary);
    }

    /** Whether this standby {@link #replaces} the primary now, or when its copies are ready. */
    public boolean canReplace(LogicalSlots primary) {
        return primary.local == 0 && (copying || hasCopiesOf(primary));
    }

    /**
     * How many subscribers continue if this server is elected.
     *
     * @param wasPrimary whether it was the last primary. The local slots of another server are left over, or its own
     */
    public int kept(boolean wasPrimary) {
        return failover + (wasPrimary ? local : 0);
    }
}
