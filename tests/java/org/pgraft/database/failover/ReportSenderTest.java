package org.pgraft.database.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.pgraft.node.runtime.Fake;

/** When reports are sent. Node 1 is the first leader. */
final class ReportSenderTest {
    private final List<CompletableFuture<ByteBuffer>> sent = new ArrayList<>();
    private final List<Integer> answers = new ArrayList<>();
    private int leader = 1;
    private int rounds;

    private final ReportSender reports = new ReportSender(
            Fake.of(ClusterAccess.class, (method, arguments) -> switch (method) {
                case "leader" -> leader;
                case "report" -> {
                    sent.add(new CompletableFuture<>());
                    yield sent.getLast();
                }
                default -> throw new UnsupportedOperationException(method);
            }),
            1,
            () -> rounds++);

    private void send() {
        reports.send(ByteBuffer.allocate(0), response -> answers.add(response.remaining()));
    }

    private void answer(int report) {
        sent.get(report).complete(ByteBuffer.allocate(report));
    }

    @Test
    void when_the_leader_has_not_answered_then_the_next_report_waits() {
        send();
        send();
        assertEquals(1, sent.size());
        answer(0);
        assertEquals(1, rounds);
        send();
        answer(1);
        assertEquals(1, rounds, "no report waited");
        assertEquals(List.of(0, 1), answers);
    }

    @Test
    void when_there_is_another_leader_then_it_gets_a_report_although_the_last_one_has_not_answered() {
        send();
        leader = 0;
        send();
        assertEquals(1, sent.size());
        leader = 2;
        send();
        assertEquals(2, sent.size());
        assertTrue(sent.get(0).isCancelled(), "the last leader could get it later");
        answer(1);
        assertEquals(List.of(1), answers);
    }
}
