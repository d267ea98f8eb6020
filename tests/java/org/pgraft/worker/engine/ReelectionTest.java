package org.pgraft.worker.engine;

import java.lang.reflect.Field;
import java.util.List;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpcWithProxy;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.ratis.RatisPeers;
import org.pgraft.node.protocol.PgraftException;

/** A member that was down returns, and must soon be asked for its vote. */
@Tag("slow")
final class ReelectionTest extends EngineFixture {
    /**
     * After each failed attempt to connect, gRPC waits longer, for up to two minutes. This is enough to reach that
     * limit.
     */
    private static final int ATTEMPTS = 30;

    private static final long ATTEMPT_MILLIS = 100;

    /** The returning member lacks a committed entry, so only the old leader can be elected. */
    @Test
    void when_a_member_returns_after_many_failed_connections_then_it_is_soon_asked_for_its_vote() throws Exception {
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

        final ManagedChannel votes = voteChannel(leader, engines.indexOf(returning) + 1);
        for (int i = 0; i < ATTEMPTS; i++) {
            votes.resetConnectBackoff();
            Thread.sleep(ATTEMPT_MILLIS);
        }
        returning.start();
        TestEngine.await(
                () -> "the old leader is elected: " + leader.engine().status() + ", "
                        + returning.engine().status() + returning.engine().failure(),
                leader::holdsLease);
    }

    @Test
    void when_a_member_restarts_while_there_is_a_leader_then_followers_replace_their_connection_to_it()
            throws Exception {
        startThree();
        final TestEngine leader = leader();
        final List<TestEngine> followers =
                engines.stream().filter(engine -> engine != leader).toList();
        final TestEngine restarting = followers.get(1);
        final int member = engines.indexOf(restarting) + 1;
        final ManagedChannel before = voteChannel(followers.get(0), member);
        restarting.stop();
        restarting.start();
        TestEngine.await("another connection", () -> isReplaced(before, followers.get(0), member));
    }

    private static boolean isReplaced(ManagedChannel before, TestEngine candidate, int member) {
        try {
            return voteChannel(candidate, member) != before;
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    private static boolean isWritten(TestEngine member) {
        try {
            return member.put("key", "value") > 0;
        } catch (PgraftException e) {
            return false;
        }
    }

    /** The connection on which Ratis asks a member for its vote. */
    private static ManagedChannel voteChannel(TestEngine candidate, int member) throws Exception {
        final RaftServer server = (RaftServer) field(field(field(candidate.engine(), "replica"), "server"), "server");
        final Object client = ((RaftServerRpcWithProxy<?, ?>) server.getServerRpc())
                .getProxies()
                .getProxy(RatisPeers.id(member));
        return (ManagedChannel) field(client, "channel");
    }

    private static Object field(Object owner, String name) throws ReflectiveOperationException {
        final Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field.get(owner);
    }
}
