package org.pgraft.database.config;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.pgraft.database.config.ConfigMembers.Member;
import org.pgraft.node.proto.ConfigProtos.ConfigQuestionProto;
import org.pgraft.node.protocol.ConfigRequest;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.Errors;

/**
 * Answers the requests of this server's sessions about the configuration.
 *
 * <p>Thread-safe, does not block. Each request has a thread. It also holds a large buffer, which limits their number.
 *
 * @param enabled whether failover is turned on. Otherwise the servers are independent of each other
 */
public record ConfigRequests(boolean enabled, ConfigStore store, ConfigMembers members, BootClock clock) {
    /** After this time, the values of a member are shown as unknown. */
    private static final long ANSWER_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** Responds soon after the deadline at the latest. */
    public CompletableFuture<ByteBuffer> submit(ConfigRequest request, long deadlineNanos) {
        return EngineThreads.respond(EngineThreads.blocking("pgraft-config-request"), () -> {
            try {
                return NamedRow.response(rows(request, deadlineNanos));
            } catch (PgraftException e) {
                return Responses.error(e.failure());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return Responses.error(Errors.requestFailed());
            }
        });
    }

    private List<NamedRow> rows(ConfigRequest request, long deadlineNanos)
            throws PgraftException, InterruptedException {
        final LongSupplier left = () -> deadlineNanos - clock.nanos();
        if (request instanceof ConfigRequest.Change change) {
            if (!enabled) {
                throw new PgraftException(Errors.wrongState(
                        "failover is turned off",
                        "Only servers with pgraft.failover = on share their configuration. Use ALTER SYSTEM."));
            }
            return new ConfigChange(store, members, left).run(change, deadlineNanos);
        }
        final Configuration current = store.latest(deadlineNanos);
        return request instanceof ConfigRequest.History
                ? current.historyRows()
                : view(current, left).rows();
    }

    private ConfigView view(Configuration current, LongSupplier left) throws PgraftException {
        final ByteBuffer question =
                Messages.encode(ConfigQuestionProto.newBuilder().setKind(ConfigQuestionProto.Kind.SETTINGS));
        final Map<String, CompletableFuture<ByteBuffer>> responses = new HashMap<>();
        final Map<String, String> silent = new HashMap<>();
        for (Member member : members.all(left.getAsLong())) {
            if (member.running()) {
                responses.put(
                        member.name(),
                        members.ask(member.node(), question.duplicate(), Math.min(ANSWER_NANOS, left.getAsLong())));
            } else {
                silent.put(member.name(), "does not respond");
            }
        }
        final Map<String, MemberSettings> answers = new HashMap<>();
        responses.forEach((name, response) -> {
            try {
                answers.put(name, MemberSettings.of(response.join()));
            } catch (PgraftException e) {
                silent.put(name, e.getMessage());
            }
        });
        return new ConfigView(current.values(), answers, silent);
    }
}
