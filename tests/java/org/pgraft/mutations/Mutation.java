package org.pgraft.mutations;

import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.pgraft.chaos.Options;

/** Known bugs that are inserted into a copy of pgraft, and how the fault tests must detect each of them. */
enum Mutation {
    /**
     * Only some rounds lose a key that is written once, because clients of the isolated leader mostly wait for reads.
     */
    ACKNOWLEDGE_BEFORE_COMMIT(20, List.of("isolate_leader"), Set.of("acknowledged writes")),
    SKIP_LEASE_WAIT(3, List.of("isolate_leader_long_lease"), Set.of("lease")),
    COUNT_OTHER_TERMS(4, List.of("hanging_step_down_long_lease"), Set.of("lease", "linearizability")),
    SKIP_CONFIRMATION_RECORD(4, List.of("isolate_leader_long_lease"), Set.of("lease", "linearizability")),
    TAKE_TIME_AFTER_SENDING(4, List.of("hanging_step_down_long_lease"), Set.of("lease", "linearizability")),
    CONFIRM_ANY_SHORT_HEARTBEAT(4, List.of("hanging_step_down_long_lease"), Set.of("lease", "linearizability")),
    CHECK_LEASE_ONLY_BEFORE_READ(4, List.of("pause_idle_leader"), Set.of("linearizability")),
    USE_RATIS_READ_INDEX(5, List.of("isolate_leader_long_lease"), Set.of("linearizability")),
    SKIP_LOG_FSYNC(
            4, List.of("power_cut_all"), Set.of("acknowledged writes", "counter", "linearizability", "liveness")),
    SKIP_VOTE_FSYNC(3, List.of("power_cut_after_vote"), Set.of("votes")),
    RETRY_WITH_NEW_ID(5, List.of("lost_responses"), Set.of("counter", "linearizability")),
    EXPIRE_LEASES_ON_FAILOVER(5, List.of("transfer_leadership"), Set.of("lock")),
    SKIP_COMMIT_CHECKS(4, List.of("database_isolate_primary"), Set.of("acknowledged commits", "lists", "primaries")),
    REPORT_BEFORE_REPLAY(4, List.of("database_delay_replay"), Set.of("acknowledged commits", "lists")),
    CONFIRM_AFTER_REPORT(4, List.of("database_cut_raft_of_primary"), Set.of("acknowledged commits")),
    PROMOTE_WITHOUT_REPORTS(4, List.of("database_delay_replay"), Set.of("acknowledged commits", "lists")),
    ADMIT_BEFORE_REPLICATION(4, List.of("database_kill_restarted_primary"), Set.of("acknowledged commits", "lists")),
    /**
     * Only rounds in which a standby is the Raft leader can detect it, because a new leader waits for the old leader
     * lease.
     */
    TRUST_REFUSED_CONNECTIONS(12, List.of("database_refuse_primary"), Set.of("primaries"));

    static final Path PATCHES = Path.of("tests/mutations");

    private final int rounds;
    private final List<String> faults;
    private final Set<String> checks;

    Mutation(int rounds, List<String> faults, Set<String> checks) {
        this.rounds = rounds;
        this.faults = faults;
        this.checks = checks;
    }

    /** Maximum number of rounds. */
    int rounds() {
        return rounds;
    }

    /** Faults that reveal the bug, injected in turn. */
    List<String> faults() {
        return faults;
    }

    /** Whether the faults are those of {@link org.pgraft.chaos.database.DatabaseChaosRun}. */
    boolean ofDatabase() {
        return faults.get(0).startsWith(Options.DATABASE);
    }

    /** Names of checks, one of which must report a violation. */
    Set<String> checks() {
        return checks;
    }

    Path patch() {
        return PATCHES.resolve(this + ".patch");
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
