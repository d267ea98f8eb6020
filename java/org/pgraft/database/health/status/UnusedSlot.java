package org.pgraft.database.health.status;

import org.pgraft.database.health.Obstacle;
import org.pgraft.database.localserver.SlotName;

/** Describes a replication slot that holds back VACUUM; see {@code native/failover/wal/unused_slots.c}. */
public final class UnusedSlot {
    /** The slot of this standby does not advance on the primary. */
    public static final Obstacle PAUSED_REPLAY = new Obstacle(
            "paused replay holds back VACUUM on the primary",
            "On {server}, run SELECT pg_wal_replay_resume(), or turn off hot_standby_feedback.");

    private UnusedSlot() {}

    /** Returns {@link Obstacle#NONE} for an empty name. */
    public static Obstacle explain(String slot) {
        if (slot.isEmpty()) {
            return Obstacle.NONE;
        }
        final String drop = "On {server}, run SELECT pg_drop_replication_slot('" + slot + "')";
        return new Obstacle(
                "the unused replication slot \"" + slot + "\" holds back VACUUM",
                SlotName.isOfMember(slot)
                        ? "Start the member that uses it, or remove the member with pgraft remove. " + drop
                                + " if the member stays off for long; it may then need a new copy."
                        : drop
                                + " if no subscriber needs it. A slot stays on its server when another one becomes the"
                                + " primary.");
    }
}
