package org.pgraft.consensus.proposal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.lease.LeaderLease;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.runtime.Fake;
import org.pgraft.node.runtime.ManualScheduler;

/** Requests that need several attempts. */
class LeaderClientTest {
    private static final UUID CLUSTER = new UUID(0, 1);

    private final LeaderClient.Policy change = LeaderClient.Policy.change(true);
    private final PeerClients clients = new PeerClients(Optional.empty());

    @AfterEach
    void close() {
        clients.close();
    }

    @Test
    void when_the_sender_no_longer_waits_then_the_request_is_not_repeated() {
        final ManualScheduler scheduler = new ManualScheduler();
        final RaftGroup withoutLeader = Fake.of(RaftGroup.class, (method, arguments) -> 0);
        final LeaderLease lease =
                new LeaderLease(1, null, null, () -> 0, () -> 0, scheduler, 800, 100, (kind, detail) -> {});
        final LeaderLog log = new LeaderLog(1, CLUSTER, withoutLeader, lease, clients, () -> 0);
        final LeaderClient client = new LeaderClient(log, lease, () -> 0, scheduler, null);

        final CompletableFuture<ByteBuffer> response =
                client.execute(ByteBuffer.allocate(0), 1, LeaderClient.Policy.read());
        assertFalse(scheduler.isIdle());
        response.cancel(false);
        scheduler.runDue(TimeUnit.SECONDS.toNanos(1));
        assertTrue(scheduler.isIdle());
    }

    @Test
    void when_an_earlier_attempt_may_have_been_executed_then_the_outcome_is_unknown() throws Exception {
        final ByteBuffer response = change.afterUncertain(Responses.error(Errors.stopping()));

        assertEquals(SqlState.OUTCOME_UNKNOWN, Responses.failure(response).sqlState());
    }

    @Test
    void when_the_last_attempt_has_a_final_response_then_it_is_returned() {
        final ByteBuffer done = Responses.ok(ByteBuffer.wrap(new byte[] {1}));
        final ByteBuffer rejected = Responses.error(Errors.wrongState("node 3 is not a member", ""));

        assertSame(done, change.afterUncertain(done));
        assertSame(rejected, change.afterUncertain(rejected));
    }

    @Test
    void when_the_reason_of_a_rejection_is_malformed_then_the_response_is_malformed() {
        final byte[] bytes = PeerMessage.Answer.refused("why").encode();
        bytes[bytes.length - 1 - "why".length()] = 100;

        assertThrows(PgraftException.class, () -> PeerMessage.Answer.decode(bytes));
    }
}
