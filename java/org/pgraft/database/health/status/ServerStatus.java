package org.pgraft.database.health.status;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.PostgresErrors;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView.LastingState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.PrimaryDecision;
import org.pgraft.database.rules.PrimaryDecision.Cluster;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.RollingRestart;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.runtime.Errors;
import org.pgraft.shared.health.ServerState;
import org.pgraft.shared.os.HostPort;

/**
 * What operators see of a server. Immutable.
 *
 * @param address host and port of the PostgreSQL server, empty if unknown
 * @param condition what it does or waits for, and what an operator can do
 * @param sinceMillis since when it has this state, in milliseconds since 1970; {@link #UNKNOWN} if unknown
 * @param columns what the server itself supplies, see {@link ServerReport#columns}
 * @param lagBytes how far it is behind the primary, {@link #UNKNOWN} if unknown
 * @param synchronous whether it can take over, see {@link FailoverState#isSynchronous}; empty for the primary
 * @param priority its priority in elections, {@link #UNKNOWN} if unknown or for a witness
 */
public record ServerStatus(
        int node,
        String name,
        String address,
        Role role,
        Condition condition,
        long sinceMillis,
        String columns,
        long lagBytes,
        Optional<Boolean> synchronous,
        int priority) {
    /** A number that is not known. */
    public static final int UNKNOWN = -1;

    /** The role of a server. */
    public enum Role {
        UNKNOWN,
        PRIMARY,
        STANDBY,
        WITNESS
    }

    /**
     * Returns the status of all members, ordered by node id.
     *
     * @param names the names of the nodes
     * @param failures why the last request to a node has failed; {@link Obstacle#NONE} if it has not
     */
    public static List<ServerStatus> of(
            PrimaryDecision decision,
            FailoverState state,
            Cluster cluster,
            IntFunction<String> names,
            IntFunction<Obstacle> failures) {
        final Obstacle noPrimary = NoPrimary.explain(decision, state, cluster, names);
        return cluster.members().stream()
                .sorted()
                .map(node -> of(node, state, cluster, names, failures, noPrimary))
                .toList();
    }

    private static ServerStatus of(
            int node,
            FailoverState state,
            Cluster cluster,
            IntFunction<String> names,
            IntFunction<Obstacle> failures,
            Obstacle noPrimary) {
        final ServerReport server = cluster.reports().get(node);
        final String name = names.apply(node);
        final boolean counts = state.isSynchronous(node);
        final RollingRestart restart = state.orders().restart();
        // The last line with a name counts.
        final String columns = (server == null ? "" : server.columns())
                + column("restart", restart.word(node))
                + column("last_restart", restart.resultWord(node))
                + column("pause", pause(state.orders()));
        if (server == null || server.member().isWitness()) {
            final Obstacle silence = silent(failures.apply(node), node == state.primary() && noPrimary.isNone());
            return new ServerStatus(
                    node,
                    name,
                    server == null ? "" : server.member().address(),
                    server == null ? Role.UNKNOWN : Role.WITNESS,
                    (server == null ? new Condition(ServerState.UNREACHABLE, silence) : server.condition()).of(name),
                    UNKNOWN,
                    columns,
                    UNKNOWN,
                    Optional.of(counts),
                    UNKNOWN);
        }
        final ServerReport primary = cluster.reports().get(state.primary());
        final boolean leads = node == state.primary() && server.leads(state.epoch());
        final List<String> lacks = primary == null
                ? List.of()
                : server.serving().lacks().beyond(primary.serving().lacks());
        final Condition condition = noPrimary.isNone() || server.hasOwnObstacle()
                ? condition(server, primary, state, names).of(name)
                : new Condition(
                        ServerState.WAITING, new Obstacle("no primary: " + noPrimary.cause(), noPrimary.hint()));
        return new ServerStatus(
                node,
                name,
                server.member().address(),
                leads ? Role.PRIMARY : Role.STANDBY,
                condition,
                UNKNOWN,
                columns + column("lacks", String.join(", ", lacks)),
                primary == null || !state.contains(server)
                        ? UNKNOWN
                        : Math.max(0, primary.end().position() - server.end().position()),
                leads ? Optional.empty() : Optional.of(counts),
                server.member().priority());
    }

    private static String column(String name, String value) {
        return value.isEmpty() ? "" : name + "=" + value + "\n";
    }

    /** A server that does not respond can run, but without a working engine. */
    private static Obstacle silent(Obstacle failure, boolean leased) {
        return new Obstacle(
                "does not respond" + (failure.isNone() ? "" : ": " + failure.cause()),
                (leased ? "Wait a few seconds until its lease has expired. Another server can then take over. " : "")
                        + "Start PostgreSQL on {server} if it is down. "
                        + (failure.isNone() ? Errors.RUN_DOCTOR : failure.hint()));
    }

    /**
     * Operators wait for "streaming" after they have ordered a new copy, so a server with an open order never has this
     * state.
     */
    private static Condition condition(
            ServerReport server, ServerReport primary, FailoverState state, IntFunction<String> names) {
        final Orders orders = state.orders();
        final Condition reported = server.condition();
        final Obstacle found = reported.obstacle();
        return switch (reported.state()) {
            case RUNNING -> orders.paused() ? reported.and(paused(orders)) : reported;
            case PROMOTING -> {
                final Promotion last = state.promotions().getLast();
                final String hint = "It was elected at "
                        + Instant.ofEpochMilli(last.atMillis()).truncatedTo(ChronoUnit.SECONDS) + ". After "
                        + state.promotionSeconds()
                        + " s, another server with the same data is promoted instead, if there is one. " + found.hint();
                yield new Condition(ServerState.PROMOTING, new Obstacle(found.cause(), hint));
            }
            case STREAMING -> {
                if (orders.copies().contains(server.node())) {
                    yield new Condition(
                            ServerState.WAITING,
                            new Obstacle(
                                    "waiting for a new copy of the primary",
                                    Activity.STILL_COUNTING
                                            .condition()
                                            .obstacle()
                                            .hint()));
                }
                final boolean connected =
                        primary != null && primary.serving().standbys().containsKey(server.node());
                final Condition connecting = PostgresErrors.replication("", names.apply(state.primary()));
                yield connected
                        ? streaming(server, primary)
                        : found.isNone() ? connecting : new Condition(connecting.state(), found);
            }
            default -> reported;
        };
    }

    /** Only the leader knows whether the primary has what a standby lacks. */
    private static Condition streaming(ServerReport server, ServerReport primary) {
        final Obstacle found = server.condition().obstacle();
        return server.serving().lacks().beyond(primary.serving().lacks()).isEmpty()
                ? server.condition()
                : new Condition(
                        ServerState.STREAMING,
                        new Obstacle("could not serve all databases: " + found.cause(), found.hint()));
    }

    private static String pause(Orders orders) {
        return orders.mode() == Orders.Mode.DISABLED ? "disabled" : orders.paused() ? "paused" : "";
    }

    private static Obstacle paused(Orders orders) {
        return new Obstacle(
                "failover is " + pause(orders),
                "No other server takes over. To change that, run SELECT pgraft_failover_resume().");
    }

    /**
     * Returns the same server, with the time at which its state began. If it does not respond, its state before that
     * can be the reason.
     */
    public ServerStatus lasting(LastingState known) {
        final boolean restarts =
                condition.state() == ServerState.UNREACHABLE && known.before().endsWithRestart();
        final Condition shown = restarts ? new Condition(condition.state(), restarting(known.before())) : condition;
        return with(shown, known.sinceMillis(), columns);
    }

    /** Returns the same server with one more column. An empty value is null. */
    public ServerStatus withColumn(String column, String value) {
        return with(condition, sinceMillis, columns + column(column, value));
    }

    /** Returns the same server with a further detail. */
    public ServerStatus withWarning(Obstacle warning) {
        return with(condition.and(warning), sinceMillis, columns);
    }

    private ServerStatus with(Condition shown, long since, String lines) {
        return new ServerStatus(node, name, address, role, shown, since, lines, lagBytes, synchronous, priority);
    }

    private Obstacle restarting(ServerState before) {
        return new Obstacle(
                condition.obstacle().cause() + "; its last state was " + before.word(),
                "Wait until " + name
                        + " has restarted. This can take minutes. Its server log shows what it does. If it does not"
                        + " run, start it.");
    }

    /** The row of {@code pgraft_failover_status()}. SQL omits "node_id" and "address"; C code uses them. */
    public NamedRow row() {
        final NamedRow row = new NamedRow();
        for (String line : columns.split("\n", -1)) {
            final int sign = line.indexOf('=');
            if (sign > 0) {
                row.text(line.substring(0, sign), line.substring(sign + 1));
            }
        }
        if (!address.isEmpty()) {
            final InetSocketAddress server = HostPort.parse(address);
            row.value("host", server.getHostString()).value("port", server.getPort());
        }
        return row.value("node_id", node)
                .text("address", address)
                .value("name", name)
                .value("role", role == Role.UNKNOWN ? null : role.name().toLowerCase(Locale.ROOT))
                .text("state", condition.state().word())
                .time("since", sinceMillis)
                .count("lag_bytes", lagBytes)
                .value("synchronous", synchronous.orElse(null))
                .count("priority", priority)
                .text("detail", condition.obstacle().cause())
                .text("hint", condition.obstacle().hint());
    }

    /** Decodes the leader's response with the {@link #row} of each server. Empty if it contains no such list. */
    public static Optional<List<Map<String, String>>> decodeAll(ByteBuffer response) {
        try {
            return Responses.isOk(response) ? Optional.of(NamedRow.decodeAll(response)) : Optional.empty();
        } catch (PgraftException e) {
            // A leader of another version can use another format.
            return Optional.empty();
        }
    }
}
