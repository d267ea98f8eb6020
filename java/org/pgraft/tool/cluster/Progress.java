package org.pgraft.tool.cluster;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.pgraft.shared.health.ServerState;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.sql.Session;

/** Waits until the servers of a cluster with failover reach a state, and shows what they do meanwhile. */
public final class Progress {
    /** A copy of a large database can take days. */
    public static final Duration COPY_LIMIT = Duration.ofDays(7);

    /** If a server repeats a failed copy, it does so at least once a minute. */
    private static final Duration FAILURE_LIMIT = Duration.ofSeconds(90);

    private static final String INSUFFICIENT_PRIVILEGE = "42501";

    private final Output out;
    private final Supplier<Members> source;
    private final ProgressFilter filter = new ProgressFilter();
    private Members last = new Members(List.of());
    private Predicate<String> absent = name -> false;

    Progress(Output out, Supplier<Members> source) {
        this.out = out;
        this.source = source;
    }

    /** @param sessions opens a new session on any member; it may fail while servers restart */
    public static Progress through(Supplier<Session> sessions, Output out) {
        return new Progress(out, () -> {
            try (Session session = sessions.get()) {
                return Members.withServers(session.quiet().limit(Duration.ofSeconds(2)));
            }
        });
    }

    /** The last answer. */
    public Members servers() {
        return last;
    }

    /** Does not report that this server is unreachable. */
    public void expectRestart(String name) {
        absent = other -> other.equals(name);
    }

    /** Does not report any server that is unreachable. */
    void ignoreUnreachable() {
        absent = name -> true;
    }

    /**
     * Returns false after the time limit.
     *
     * @throws ToolException if the state is unknown at that time
     */
    public boolean await(Duration limit, Predicate<Members> condition) throws InterruptedException {
        return Wait.until(limit, () -> {
            last = ask();
            final boolean reached = condition.test(last);
            filter.texts(reached ? List.of() : last.activities(absent), System.nanoTime())
                    .forEach(out::progress);
            return reached;
        });
    }

    private Members ask() {
        try {
            return source.get();
        } catch (ToolException e) {
            if (INSUFFICIENT_PRIVILEGE.equals(e.sqlState())) {
                throw e;
            }
            // A server that gets a new copy can also lack the extension, or its worker can be starting.
            throw ToolException.unknown(
                            "the result is unknown, because no server that responds reaches the leader",
                            "The servers may have done what was ordered. Check their states with pgraft status.")
                    .withDetail(e.getMessage());
        }
    }

    void awaitPrimary(String name, Duration limit, String hint) throws InterruptedException {
        if (!await(limit, servers -> servers.isPrimary(name))) {
            throw ToolException.unknown(name + " has not become the primary yet", hint);
        }
        out.say(name + " is the primary");
    }

    /** Waits until a server has copied the primary and streams. Fails early if the copy fails repeatedly. */
    public void awaitStreaming(String name, Duration limit) throws InterruptedException {
        final AtomicReference<Long> firstFailure = new AtomicReference<>();
        if (!await(limit, servers -> {
            final MemberStatus server = servers.named(name);
            if (server.is(ServerState.FAILED)) {
                firstFailure.compareAndSet(null, System.nanoTime());
                if (System.nanoTime() - firstFailure.get() >= FAILURE_LIMIT.toNanos()) {
                    throw ToolException.failed(
                            name + ": " + server.condition(), Objects.toString(server.hint(), "Correct the problem."));
                }
            }
            return server.is(ServerState.STREAMING);
        })) {
            throw ToolException.unknown(
                    name + " does not stream yet", "The copy continues. See its state in pgraft status.");
        }
        out.say(name + " streams from " + last.primary().map(MemberStatus::name).orElse("the primary"));
    }
}
