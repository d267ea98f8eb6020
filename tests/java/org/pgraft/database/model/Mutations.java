package org.pgraft.database.model;

import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.Rules;
import org.pgraft.shared.postgres.WalEnd;

/** Every rule, broken on its own. */
final class Mutations {
    private static final String EXCLUDED_WINS = "a server with priority 0 becomes the primary";
    private static final String EXCLUDED_IS_IGNORED = "the data of a server with priority 0 is always ignored";

    /** Needs a primary that does not wait for standbys. */
    static final String UNKNOWN_LOSS = "a primary serves clients while elections may lose its commits";

    /** Needs a server whose files go back in time. */
    static final String OUTDATED_COUNTS = "a server that has lost WAL takes part in elections";

    /** Errors that need servers whose priority changes. */
    static final Set<String> OF_PRIORITIES = Set.of(EXCLUDED_WINS, EXCLUDED_IS_IGNORED);

    private Mutations() {}

    static Map<String, Mechanisms> all() {
        Map<String, Mechanisms> all = new LinkedHashMap<>();
        all.put("a standby confirms to the old primary after its promise", new Mechanisms() {
            @Override
            public boolean mayConfirm(long promised, long epoch) {
                return true;
            }
        });
        all.put("a diverged standby connects and is counted", new Mechanisms() {
            @Override
            public boolean mayFollow(boolean forked) {
                return true;
            }
        });
        all.put("a standby loses WAL while it copies the segment of a fork", new Mechanisms() {
            @Override
            boolean keepsForkSegment() {
                return false;
            }
        });
        all.put("a restarted standby has forgotten its promise", new Mechanisms() {
            @Override
            int promiseAfterRestart(int promised) {
                return 0;
            }
        });
        all.put("one report too few is enough", new Mechanisms() {
            @Override
            public boolean mayGrant(Collection<CommitQuorum> recorded, Set<Integer> reporters) {
                return recorded.stream()
                        .allMatch(quorum -> quorum.servers().stream()
                                        .filter(server -> !reporters.contains(server))
                                        .count()
                                <= quorum.copies() + 1);
            }
        });
        all.put("reports for one of the recorded quorums are enough", new Mechanisms() {
            @Override
            public boolean mayGrant(Collection<CommitQuorum> recorded, Set<Integer> reporters) {
                return recorded.stream().anyMatch(quorum -> quorum.isCoveredBy(reporters));
            }
        });
        all.put("the longest log wins, regardless of its epoch", new Mechanisms() {
            @Override
            public boolean isAsAdvanced(WalEnd candidate, WalEnd other) {
                return candidate.position() >= other.position();
            }
        });
        all.put("a restarted primary promotes again with the same grant", new Mechanisms() {
            @Override
            public boolean mayPromote(long epoch, long promised, WalEnd end) {
                return promised == epoch;
            }
        });
        all.put("a delayed promotion ignores a newer promise", new Mechanisms() {
            @Override
            public boolean mayPromote(long epoch, long promised, WalEnd end) {
                return end.epoch() < epoch;
            }
        });
        all.put("clients are admitted before the end of recovery is replicated", new Mechanisms() {
            @Override
            public boolean mayAcknowledge(long epoch, WalEnd flushedByQuorum) {
                return !flushedByQuorum.equals(WalEnd.EMPTY);
            }
        });
        all.put("a primary counts by a quorum that an earlier change removes", new Mechanisms() {
            @Override
            public boolean knowsQuorums(long version, long proposed) {
                return true;
            }
        });
        all.put("a primary counts by a quorum that it does not belong to", new Mechanisms() {
            @Override
            public boolean mayCountBy(CommitQuorum quorum, int primary) {
                return true;
            }
        });
        all.put("a primary counts by a quorum that is not recorded", new Mechanisms() {
            @Override
            boolean recordsQuorumFirst() {
                return false;
            }
        });
        all.put("the other quorums are removed at once", new Mechanisms() {
            @Override
            public boolean mayRemoveOthers(long epoch, WalEnd flushedByQuorum, long positionAtSwitch) {
                return true;
            }
        });
        all.put("the other quorums are removed before their commits are covered", new Mechanisms() {
            @Override
            public boolean mayRemoveOthers(long epoch, WalEnd flushedByQuorum, long positionAtSwitch) {
                return flushedByQuorum.epoch() == epoch;
            }
        });
        all.put("an inconsistent copy joins a quorum", new Mechanisms() {
            @Override
            public boolean mayJoinQuorum(boolean consistent, int priority) {
                return true;
            }
        });
        all.put("a copy that counts is rewound or replaced", new Mechanisms() {
            @Override
            public boolean mayRebuild(Collection<CommitQuorum> recorded, int server) {
                return true;
            }
        });
        all.put(EXCLUDED_WINS, new Mechanisms() {
            @Override
            public boolean mayLead(int priority) {
                return true;
            }
        });
        all.put(EXCLUDED_IS_IGNORED, new Mechanisms() {
            @Override
            public Set<Integer> decisive(
                    Collection<CommitQuorum> recorded, Set<Integer> reporters, Set<Integer> preferred) {
                return preferred;
            }
        });
        all.put("an election may always lose commits", new Mechanisms() {
            @Override
            public boolean mayLose(long allowed, long missing) {
                return true;
            }
        });
        all.put(UNKNOWN_LOSS, new Mechanisms() {
            @Override
            public boolean mayServe(long recorded, long wanted) {
                return true;
            }
        });
        all.put(OUTDATED_COUNTS, new Mechanisms() {
            @Override
            public boolean mayReport(WalEnd end, WalEnd flushed) {
                return true;
            }
        });
        return all;
    }

    /** Needs a standby whose replay hangs. */
    static Rules stopsWithoutNewRecord() {
        return new Rules() {
            @Override
            public boolean mayStopFor(long replayed, long written) {
                return replayed >= written;
            }
        };
    }

    /** The rules of upgrades and restores, which the model does not use. */
    static Map<String, Rules> ofCutovers() {
        return Map.of(
                "a primary is elected while its data is converted",
                new Rules() {
                    @Override
                    public boolean mayElect(Cutover.Phase phase) {
                        return true;
                    }
                },
                "a cutover is canceled after its commit",
                new Rules() {
                    @Override
                    public boolean mayCancel(Cutover.Phase phase) {
                        return phase.isOpen() || phase == Cutover.Phase.STARTING;
                    }
                },
                "a standby links its tables without the last WAL",
                new Rules() {
                    @Override
                    public boolean mayLink(WalEnd end, WalEnd from) {
                        return end.epoch() == from.epoch();
                    }
                });
    }
}
