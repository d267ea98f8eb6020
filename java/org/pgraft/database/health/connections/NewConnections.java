package org.pgraft.database.health.connections;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.pgraft.consensus.peer.ConnectionFailure;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.database.datadir.SourceServer;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.PostgresErrors;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.HostNames;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.os.HostPort;
import org.pgraft.shared.postgres.Psql;

/**
 * Connects to another member as an election, a standby and {@code pg_rewind} do. Open connections prove nothing,
 * because they survive new rules of a firewall, of {@code pg_hba.conf}, and new certificates. Thread-safe.
 *
 * @param peerPorts the addresses of the members
 * @param clients creates a client for the peer port that has no connection yet
 * @param request a message for the peer port that has no effect
 * @param role the role for logins; empty if {@code pgraft.replication_options} names it
 */
public record NewConnections(
        FailoverSettings settings,
        Supplier<Map<Integer, InetSocketAddress>> peerPorts,
        Supplier<PeerClients> clients,
        Supplier<byte[]> request,
        Supplier<String> role)
        implements ConnectionProbe {

    /** For each address of a host. The kernel repeats a lost packet after one second. */
    private static final int CONNECT_MILLIS = 2000;

    /** {@code pgraft_doctor()} waits 3 seconds for the engine. */
    private static final int PORT_CHECK_MILLIS = 2500;

    private static final Executor BLOCKING = EngineThreads.blocking("pgraft-port-check");
    private static final int RESPONSE_SECONDS = 10;

    @Override
    public Result test(OtherMember member, boolean logIn) throws InterruptedException {
        final InetSocketAddress peerPort = peerPorts.get().get(member.node());
        // The member was removed meanwhile.
        final Result peer = peerPort == null ? Result.WORKS : testPeerPort(member.name(), peerPort, logIn);
        return peer.obstacle().isNone() && member.server().isPresent()
                ? testServer(member.name(), member.server().get(), logIn)
                : peer;
    }

    private Result testPeerPort(String name, InetSocketAddress address, boolean logIn) throws InterruptedException {
        final String cause = "cannot connect to the peer port of " + name + " at " + format(address) + ": ";
        try {
            connect(address);
        } catch (IOException e) {
            return closed(cause, e, name, address);
        }
        if (!logIn) {
            return Result.WORKS;
        }
        final String otherServer = "Check that " + address.getHostString() + " leads from {server} to " + name + ".";
        try (PeerClients client = clients.get()) {
            final Answer answer =
                    Answer.decode(client.call(address, request.get(), TimeUnit.SECONDS.toNanos(RESPONSE_SECONDS))
                            .get());
            return answer.verdict() == Verdict.REFUSED ? refused(cause + answer.reason(), otherServer) : Result.WORKS;
        } catch (PgraftException e) {
            return refused(cause + e.getMessage(), otherServer);
        } catch (ExecutionException e) {
            final ConnectionFailure failure = ConnectionFailure.of(e.getCause());
            return refused(cause + failure.reason(), failure.hint());
        }
    }

    private Result testServer(String name, InetSocketAddress address, boolean logIn) throws InterruptedException {
        final String resolved;
        try {
            resolved = connect(address);
        } catch (IOException e) {
            return closed(
                    "cannot connect to PostgreSQL on " + name + " at " + format(address) + ": ", e, name, address);
        }
        try {
            if (logIn) {
                final String user = role.get();
                logIn(settings.connection(format(address), List.of(resolved), "pgraft check") + " connect_timeout="
                        + RESPONSE_SECONDS + (user.isEmpty() ? "" : " user=" + user));
            }
            return Result.WORKS;
        } catch (IOException e) {
            final String error = e.getMessage()
                    .replaceFirst("^psql: error: (connection to server .*? failed: )?", "")
                    .replaceAll("[\\s\\p{C}]+", " ");
            return refused(
                    "cannot log in to " + name + ": " + error,
                    PostgresErrors.replication(error, name).obstacle().hint());
        }
    }

    /** A standby that admits no client at all can still take over, so that is not a failure. */
    private void logIn(String connection) throws IOException, InterruptedException {
        final Path programs = Path.of(settings.programs());
        final Psql replication = new Psql(programs, connection + " dbname=replication replication=true");
        try {
            replication.command().runOrFail();
            SourceServer.of(programs, connection);
        } catch (IOException e) {
            // A fenced server refuses the query after the login.
            final boolean admitted = e.getMessage().startsWith("ERROR:");
            if (!admitted && !replication.rejectsConnections()) {
                throw e;
            }
        }
    }

    /** Returns why no address of a host accepts a connection; empty if one does. Does not block. */
    public static CompletableFuture<String> portError(InetSocketAddress address) {
        return CompletableFuture.supplyAsync(
                        () -> {
                            try {
                                connect(address);
                                return "";
                            } catch (IOException | InterruptedException e) {
                                return String.valueOf(e.getMessage());
                            }
                        },
                        BLOCKING)
                .completeOnTimeout("Connect timed out", PORT_CHECK_MILLIS, TimeUnit.MILLISECONDS);
    }

    /** Returns the first IP address of the host that accepts a connection. */
    private static String connect(InetSocketAddress address) throws IOException, InterruptedException {
        IOException failure = new UnknownHostException("the host name cannot be resolved");
        try {
            for (InetAddress each :
                    HostNames.KNOWN.resolve(address.getHostString()).get()) {
                try (Socket socket = new Socket()) {
                    socket.connect(new InetSocketAddress(each, address.getPort()), CONNECT_MILLIS);
                    return each.getHostAddress();
                } catch (IOException e) {
                    failure = e;
                }
            }
        } catch (ExecutionException e) {
            failure.initCause(e.getCause());
        }
        throw failure;
    }

    private static Result closed(String cause, IOException error, String name, InetSocketAddress address) {
        final String hint = error instanceof UnknownHostException
                ? "Correct the name resolution on {server}."
                : "Open TCP port " + address.getPort() + " of " + name + " for {server}, and check that " + name
                        + " listens on this address.";
        return new Result(
                new Obstacle(cause + error.getMessage(), "A failover can need this connection. " + hint), false);
    }

    private static Result refused(String cause, String hint) {
        return new Result(new Obstacle(cause, hint), true);
    }

    private static String format(InetSocketAddress address) {
        return HostPort.format(address.getHostString(), address.getPort());
    }
}
