package org.pgraft.shared.health;

import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Whether a cluster would continue by itself if any one of its servers failed now. Immutable.
 *
 * @param survives null if it is unknown
 * @param verdict the same as a sentence, without a period
 * @param reason a clause; null if the verdict needs none
 * @param hint what to do; null if the cluster survives
 */
public record Survival(Boolean survives, String verdict, String reason, String hint) {
    /** The members have not been measured. */
    public static final Survival UNKNOWN = new Survival(
            null,
            "It is unknown whether the cluster can survive the failure of a server",
            null,
            "Run pgraft status in a few seconds.");

    private static final Survival SURVIVES =
            new Survival(true, "The cluster can survive the failure of a server", null, null);
    private static final int VOTERS_NEEDED = 3;
    private static final String REPLACE =
            " Replace a lost machine with pgraft join --replace, or a container's lost volume with an empty one.";
    private static final String DOCTOR = "Run pgraft doctor.";

    /**
     * A member, as the leader knows it.
     *
     * @param health the word of {@code pgraft_member_health()}
     * @param site null if unknown
     * @param siteState the column {@code site_state} of {@code pgraft_failover_status()}; null if unknown
     */
    public record Member(String name, boolean votes, String health, String site, String siteState, Server server) {
        private boolean isAtActiveSite() {
            return !"passive".equals(siteState) && !"read-only".equals(siteState);
        }

        private boolean is(String state) {
            return state.equals(server.state());
        }
    }

    /**
     * The PostgreSQL server of a member. The texts are columns of {@code pgraft_failover_status()}, or null.
     *
     * @param eligible whether its priority lets it become the primary
     * @param behind whether its lag exceeds {@code pgraft.max_failover_lag}
     * @param unreached the names of the voters to which it cannot connect
     */
    public record Server(
            String role,
            String state,
            boolean synchronous,
            boolean eligible,
            boolean behind,
            String restart,
            String pause,
            String lacks,
            String unreached) {}

    /**
     * Judges a cluster that has a leader.
     *
     * @param durability the value of {@code pgraft.durability}; null without failover
     */
    public static Survival of(List<Member> all, String durability) {
        final boolean failover = durability != null;
        final List<Member> voters = all.stream().filter(Member::votes).toList();
        if (voters.size() < VOTERS_NEEDED) {
            return tooFewVoters(all, failover);
        }
        final List<Member> missing = voters.stream()
                .filter(voter -> !voter.health().equals("healthy"))
                .toList();
        final List<Member> down = missing.stream()
                .filter(voter -> !voter.health().equals("unknown"))
                .toList();
        final int tolerated = (voters.size() - 1) / 2;
        final String restarting =
                names(all, member -> "restarting".equals(member.server().restart()));
        if (down.size() >= tolerated && restarting.equals(names(missing, member -> true))) {
            return cannot(missing.get(0).name() + " is restarting", "If it does not return, see its server log.");
        }
        if (down.size() >= tolerated) {
            return cannot(
                    down.stream()
                            .map(voter -> voter.name() + " is " + voter.health())
                            .collect(Collectors.joining(", ")),
                    "Start PostgreSQL on " + names(down, member -> true) + ", or run pgraft doctor."
                            + (failover ? REPLACE : ""));
        }
        if (missing.size() >= tolerated
                || (failover && voters.stream().anyMatch(voter -> voter.server().state() == null))) {
            return UNKNOWN;
        }
        return failover ? ofServers(all, voters, durability) : SURVIVES;
    }

    private static Survival tooFewVoters(List<Member> all, boolean failover) {
        final long sites = all.stream()
                .map(Member::site)
                .filter(Objects::nonNull)
                .distinct()
                .count();
        final String subject = sites > 1 ? "its active site" : "it";
        final String command = failover ? "pgraft join." : "pgraft_add_node().";
        final String verdict = "The cluster cannot yet survive the failure of a server";
        return switch ((int) all.stream().filter(Member::isAtActiveSite).count()) {
            case 1 -> new Survival(false, verdict, subject + " has only one member", "Add two more with " + command);
            case 2 -> new Survival(false, verdict, subject + " has only two members", "Add one more with " + command);
            default ->
                new Survival(
                        false,
                        verdict,
                        "fewer than three members vote",
                        failover
                                ? "The others get their votes when they stream. Run pgraft doctor, or replace lost ones"
                                        + " with pgraft join --replace."
                                : "Give the others their votes with pgraft_add_node(), or replace lost ones with"
                                        + " pgraft_replace_node().");
        };
    }

    private static Survival ofServers(List<Member> all, List<Member> voters, String durability) {
        final Optional<Server> primary = all.stream()
                .map(Member::server)
                .filter(server -> "primary".equals(server.role()))
                .findFirst();
        if (primary.isEmpty()) {
            return new Survival(false, "The cluster has no primary", null, "If this lasts, run pgraft doctor.");
        }
        if (primary.get().pause() != null) {
            return cannot("failover is " + primary.get().pause(), "Run pgraft resume.");
        }
        final boolean async = durability.equals("async");
        final List<Server> successors = voters.stream()
                .filter(voter -> voter.is("streaming"))
                .map(Member::server)
                .filter(server -> server.eligible() && (server.synchronous() || async))
                .toList();
        if (successors.isEmpty()) {
            return cannot("no standby can take over", "Wait until one has caught up, or add one with pgraft join.");
        }
        // A failover chooses such a server if it has the most data.
        final String lacking = names(
                all, member -> member.server().eligible() && member.server().lacks() != null);
        if (!lacking.isEmpty()) {
            return cannot(lacking + " could not serve all databases", DOCTOR);
        }
        final long counting = voters.stream()
                .filter(voter -> !voter.is("voting"))
                .filter(voter -> voter.server().eligible() || voter.is("unreachable"))
                .count();
        if (durability.equals("strict") && successors.size() <= counting / 2) {
            return cannot("commits would wait for more standbys, because pgraft.durability is strict", DOCTOR);
        }
        // The lag is that of the replay. A standby can have received more.
        if (async && successors.stream().allMatch(Server::behind)) {
            return mayNot(
                    "the lag of each standby exceeds pgraft.max_failover_lag",
                    "Wait until one has caught up, or check their disks and the network.");
        }
        return voters.stream()
                .filter(voter -> voter.server().unreached() != null)
                .findFirst()
                .map(voter -> mayNot(
                        voter.name() + " cannot connect to " + voter.server().unreached(), DOCTOR))
                .orElse(SURVIVES);
    }

    private static String names(List<Member> members, Predicate<Member> condition) {
        return members.stream().filter(condition).map(Member::name).collect(Collectors.joining(", "));
    }

    private static Survival cannot(String reason, String hint) {
        return new Survival(false, "The cluster cannot survive the failure of a server", reason, hint);
    }

    private static Survival mayNot(String reason, String hint) {
        return new Survival(false, "The cluster may not survive the failure of a server", reason, hint);
    }

    /** One line with the verdict, the reason and what to do; null if the cluster survives. */
    public String warning() {
        return hint == null ? null : verdict + (reason == null ? "" : ": " + reason) + ". " + hint;
    }
}
