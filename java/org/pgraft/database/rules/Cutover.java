package org.pgraft.database.rules;

import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The replicated state of a cutover, which gives the cluster other data: a major upgrade, a restore, or a rollback.
 * {@code org.pgraft.database.cutover.CutoverDecision} has the rules. Immutable.
 *
 * @param id the version of the state that has recorded the order; 0 if there was none
 * @param options what the operator has specified
 * @param pending the members for which the phase waits; after the commit, those that have not read the new data yet
 * @param pauseMillis how long clients are expected to wait; 0 if unknown
 */
public record Cutover(
        long id,
        Kind kind,
        Map<String, String> options,
        Phase phase,
        Roles roles,
        Set<Integer> pending,
        List<CutoverFinding> findings,
        long pauseMillis,
        NewData data) {

    /** There has been no cutover. */
    public static final Cutover NONE = begin(0, Kind.UPGRADE, Map.of(), new Roles(0, 0, 0, Set.of()), Set.of())
            .in(Phase.CANCELED);

    /** Each change of the state contains the findings. */
    private static final int FINDINGS_MAX = 40;

    /** Where the new data comes from. */
    public enum Kind {
        /** pg_upgrade converts the present data. */
        UPGRADE,
        /** A backup is recovered to a point in time. */
        RESTORE,
        /** A standby has kept the data from before an upgrade. */
        ROLLBACK;

        public String cancelCommand() {
            return this == RESTORE ? "pgraft restore --cancel" : "pgraft upgrade --cancel";
        }

        public String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The steps, in their order. */
    public enum Phase {
        /** Each member checks its machine. */
        CHECKING,
        /** The source rehearses the upgrade, or recovers the backup. */
        PREPARING,
        /** The operator must confirm. */
        PREPARED,
        /** The servers repeat their checks, and write their buffers. */
        FLUSHING,
        /** The primary stops, and the source makes the new data. */
        CONVERTING,
        /** The servers that start first put the new data next to the old. The commit follows. */
        LINKING,
        /** These servers restart with the new data, and the primary creates statistics. */
        STARTING,
        /** Clients continue, and the primary updates the extensions. */
        FINISHING,
        DONE,
        CANCELED,
        FAILED;

        /** Whether the cutover is neither committed nor abandoned. */
        public boolean isOpen() {
            return compareTo(STARTING) < 0;
        }

        /** Whether no primary may be elected, because the old data must not change. */
        public boolean isFrozen() {
            return this == CONVERTING || this == LINKING;
        }

        public boolean isCommitted() {
            return this == STARTING || this == FINISHING || this == DONE;
        }

        public String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /**
     * The node ids of the servers with a special part.
     *
     * @param primary the server that shall be the primary afterwards
     * @param source the server that makes the new data
     * @param kept the standby that keeps the old release; 0 for none
     * @param first the servers that must have the new data before the commit
     */
    public record Roles(int primary, int source, int kept, Set<Integer> first) {
        public Roles {
            first = Set.copyOf(first);
        }

        /** The servers without which the cutover fails. The standby that is kept must have all commits, too. */
        public Set<Integer> needed() {
            return Stream.concat(first.stream(), Stream.of(kept))
                    .filter(node -> node != 0)
                    .collect(Collectors.toSet());
        }
    }

    public Cutover {
        options = Map.copyOf(options);
        pending = Set.copyOf(pending);
        findings = List.copyOf(findings);
    }

    public static Cutover begin(long id, Kind kind, Map<String, String> options, Roles roles, Set<Integer> checking) {
        return new Cutover(id, kind, options, Phase.CHECKING, roles, checking, List.of(), 0, NewData.NONE);
    }

    /** Empty if the operator has not specified it. */
    public String option(String name) {
        return options.getOrDefault(name, "");
    }

    public Cutover in(Phase next) {
        return in(next, Set.of());
    }

    public Cutover in(Phase next, Set<Integer> awaited) {
        return new Cutover(id, kind, options, next, roles, awaited, findings, pauseMillis, data);
    }

    /** The phase no longer waits for this member. */
    public Cutover without(int node) {
        return in(phase, pending.stream().filter(other -> other != node).collect(Collectors.toSet()));
    }

    public Cutover with(Roles changed) {
        return new Cutover(id, kind, options, phase, changed, pending, findings, pauseMillis, data);
    }

    public Cutover with(NewData made) {
        return new Cutover(id, kind, options, phase, roles, pending, findings, pauseMillis, made);
    }

    public Cutover withPause(long millis) {
        return new Cutover(id, kind, options, phase, roles, pending, findings, millis, data);
    }

    /** Adds findings. If there are too many, the most severe ones remain. */
    public Cutover with(List<CutoverFinding> more) {
        final List<CutoverFinding> all = Stream.concat(findings.stream(), more.stream())
                .distinct()
                .sorted(Comparator.comparing(CutoverFinding::level))
                .limit(FINDINGS_MAX)
                .toList();
        return new Cutover(id, kind, options, phase, roles, pending, all, pauseMillis, data);
    }
}
