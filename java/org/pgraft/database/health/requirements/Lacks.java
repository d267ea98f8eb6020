package org.pgraft.database.health.requirements;

import java.util.Comparator;
import java.util.List;
import org.pgraft.shared.postgres.Missing;
import org.pgraft.shared.postgres.Preloads;

/**
 * What a server lacks, as far as the choice of a primary depends on it. Immutable.
 *
 * @param essential the {@link Missing#thing}s that prevent a switchover
 * @param others how many other things it lacks
 * @param preloads what the others must preload while this server is the primary
 * @param slots its logical slots. A standby lacks those that only the primary has
 */
public record Lacks(List<String> essential, int others, Preloads preloads, LogicalSlots slots) {
    /** Nothing is known to be missing. */
    public static final Lacks NONE = new Lacks(List.of(), 0);

    /** The server that lacks less is the greater one. */
    public static final Comparator<Lacks> PREFERENCE = Comparator.comparingInt((Lacks lacks) -> lacks.essential.size())
            .thenComparingInt(Lacks::others)
            .reversed();

    private static final int ESSENTIAL_MAX = 16;

    public Lacks {
        essential = List.copyOf(essential);
    }

    /** For a server that preloads only pgraft. */
    public Lacks(List<String> essential, int others) {
        this(essential, others, Preloads.NONE, LogicalSlots.NONE);
    }

    /** The same for a server that preloads these libraries. */
    public Lacks with(Preloads libraries) {
        return new Lacks(essential, others, libraries, slots);
    }

    /** The same for a server with these slots. */
    public Lacks with(LogicalSlots found) {
        return new Lacks(essential, others, preloads, found);
    }

    static Lacks of(List<Missing> missing) {
        final List<String> essential = missing.stream()
                .filter(Missing::essential)
                .map(Missing::thing)
                .distinct()
                .limit(ESSENTIAL_MAX)
                .toList();
        return new Lacks(
                essential, (int) missing.stream().map(Missing::thing).distinct().count() - essential.size());
    }

    /** What clients would lose by a switchover to this server. What the primary lacks, too, is no loss. */
    public List<String> beyond(Lacks primary) {
        return essential.stream()
                .filter(thing -> !primary.essential.contains(thing))
                .toList();
    }
}
