package org.pgraft.chaos;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.pgraft.harness.Await;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/**
 * A follower votes, has a power failure, and is then asked by another candidate for its vote in the same term. The test
 * sends both vote requests, because real elections rarely hit this moment. The cluster then holds a new election in a
 * later term.
 */
record PowerCutAfterVote(String name) implements Fault {
    @Override
    public Optional<String> obstacle(TestCluster cluster) {
        return cluster.isolationObstacle().or(() -> Candidate.obstacle(cluster.node(1)));
    }

    @Override
    public Set<Injector> injectors() {
        return Set.of(Injector.FAULTY_DISK, Injector.OPEN_PORT);
    }

    @Override
    public Duration duration(Random random) {
        return Duration.ZERO;
    }

    /** Leadership transfers would change the term. */
    @Override
    public Set<Operator.Task> allowedTasks() {
        return Set.of(Operator.Task.SNAPSHOT);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode voter = cluster.randomFollower(random);
        List<TestNode> candidates = cluster.testCluster().others(voter);
        long term = cluster.term() + 1;
        // no other node may change the term of the voter; the voter itself still contacts the others when it starts
        for (TestNode other : candidates) {
            voter.host()
                    .firewall(
                            "-A",
                            "INPUT",
                            "-p",
                            "tcp",
                            "-s",
                            other.host().address(),
                            "--dport",
                            Integer.toString(voter.host().raftPort()),
                            "-j",
                            "DROP")
                    .orFail("iptables");
        }
        Candidate.Response first = new Candidate(candidates.get(0), voter).requestVote(term);
        cluster.disk(voter).cutPower();
        voter.start();
        Candidate second = new Candidate(candidates.get(1), voter);
        // as soon as the voter responds, before it becomes a candidate
        Candidate.Response again = Await.value(
                voter + " responds to the second candidate", () -> second.requestVote(term), response -> true);
        return new Injection() {
            @Override
            public void heal() {
                voter.host().heal();
            }

            @Override
            public String verify() throws NoEffect {
                Injection.require(first.granted(), voter + " did not vote in term " + term + ": " + first);
                return voter + " voted for " + candidates.get(0) + " in term " + term
                        + ", had a power failure, and responded to " + candidates.get(1) + " with " + again;
            }

            @Override
            public List<Violation> violations() {
                return VoteChecker.check(voter.name(), term, first, again);
            }
        };
    }
}
