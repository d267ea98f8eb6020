package org.pgraft.worker.engine;

import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.peer.KnownPeers;
import org.pgraft.consensus.peer.TestPort;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.tls.TestAuthority;

/** A member that was down returns, and must soon be asked for its vote. */
@Tag("slow")
final class ReelectionTest extends EngineFixture {
    /** The returning member lacks a committed entry, so only the old leader can be elected. */
    @Test
    void when_a_member_returns_after_the_loss_of_the_majority_then_it_is_soon_asked_for_its_vote() throws Exception {
        startThree("election_timeout=500");
        final TestEngine first = leader();
        final TestEngine returning =
                engines.stream().filter(engine -> engine != first).findFirst().orElseThrow();
        returning.stop();
        // On a busy machine, the leader may change.
        TestEngine.await("a committed entry that this member lacks", () -> isWritten(first));
        final TestEngine leader = leader();
        engines.stream()
                .filter(engine -> engine != returning && engine != leader)
                .forEach(TestEngine::stop);
        TestEngine.await(
                "the leader has stepped down", () -> leader.engine().status().leaderId() == 0);

        returning.start();
        TestEngine.await(
                () -> "the old leader is elected: " + leader.engine().status() + ", "
                        + returning.engine().status() + returning.engine().failure(),
                leader::holdsLease);
    }

    @Test
    void when_a_member_listens_again_while_there_is_a_leader_then_the_other_follower_connects_to_it() throws Exception {
        final int[] ports = startMembers(3);
        final TestEngine leader = leader();
        final List<TestEngine> followers =
                engines.stream().filter(engine -> engine != leader).toList();
        final byte[] contact = KnownPeers.request(TestPort.CLUSTER, engines.indexOf(followers.get(0)) + 1);
        final AtomicBoolean contacted = new AtomicBoolean();
        followers.get(1).stop();

        try (TestPort port =
                TestPort.open(ports[engines.indexOf(followers.get(1))], TestAuthority.none(), (request, timeout) -> {
                    contacted.compareAndSet(false, Arrays.equals(contact, request));
                    return new CompletableFuture<>();
                })) {
            TestEngine.await("a connection to " + port.address(), contacted::get);
        }
    }

    private static boolean isWritten(TestEngine member) {
        try {
            return member.put("key", "value") > 0;
        } catch (PgraftException e) {
            return false;
        }
    }
}
