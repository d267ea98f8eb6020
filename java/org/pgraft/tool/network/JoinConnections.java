package org.pgraft.tool.network;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Ports;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/**
 * Tests the connections between this machine and each member that works, before {@code join} changes anything. A
 * witness runs no SQL, so only {@link TestedConnections} shows whether it can connect.
 *
 * @param primary runs a query on the primary
 * @param login of the members
 * @param contact the host through which this machine has reached the cluster
 * @param witness whether this machine becomes a witness, which needs only the peer ports
 */
public record JoinConnections(Query primary, Endpoint login, String contact, boolean witness) {
    /** The leader needs a moment to notice that a member has stopped. */
    private static final Duration NOTICE = Duration.ofSeconds(2);

    private static final String MEMBERS = """
            SELECT s.name, m.address, m.port AS peer_port, s.host, s.port, s.role = 'witness' AS witness,
                   s.role <> 'witness' AND (s.priority > 0 OR NOT m.is_voter) AS may_lead,
                   (SELECT count(*) = 1 FROM pgraft_members()) AS alone
              FROM pgraft_members() m JOIN pgraft_failover_status() s ON s.name = coalesce(m.name, m.node_id::text)
             WHERE s.state IN ('running', 'streaming', 'delayed', 'voting') ORDER BY m.node_id
            """;

    /** Returns the rows of a query. */
    @FunctionalInterface
    public interface Query {
        List<Row> rows(String query) throws InterruptedException;
    }

    @FunctionalInterface
    private interface Check {
        void run(Row member) throws IOException;
    }

    /** Fails unless this machine can connect to the members. */
    public void requireOutgoing() throws IOException, InterruptedException {
        require(member -> {
            connect(member, member.text("address"), (int) member.number("peer_port"));
            if (needsServer(member)) {
                connect(member, member.text("host"), (int) member.number("port"));
            }
        });
    }

    /** Fails unless the members admit this machine, and can connect to it. */
    public void requireIncoming(String host, int peerPort, int serverPort) throws IOException, InterruptedException {
        final List<Integer> ports = witness ? List.of(peerPort) : List.of(peerPort, serverPort);
        try (Listener listener = new Listener()) {
            for (int port : ports) {
                listener.open(host, port);
            }
            require(member -> {
                final Optional<Session> asked = logIn(member);
                if (asked.isEmpty()) {
                    return;
                }
                try (Session session = asked.get()) {
                    for (int port : ports) {
                        // The worker of a removed member listens only for a moment after each of its starts.
                        listener.open(host, port);
                        connectBack(session, member.text("name"), host, port);
                    }
                }
            });
        }
    }

    private void require(Check check) throws IOException, InterruptedException {
        try {
            checkMembers(check);
        } catch (ToolException firstFailure) {
            Thread.sleep(NOTICE.toMillis());
            checkMembers(check);
        }
    }

    private void checkMembers(Check check) throws IOException, InterruptedException {
        for (Row member : primary.rows(MEMBERS)) {
            check.run(member);
        }
    }

    private boolean needsServer(Row member) {
        return !witness && member.is("may_lead");
    }

    private void connect(Row member, String host, int port) throws IOException {
        if (Ports.responds(host, port)) {
            return;
        }
        final String name = member.text("name");
        final String message = "this machine cannot connect to " + name + " at " + HostPort.format(host, port);
        final String move = "On " + name + ", run pgraft leave, and then "
                + (member.is("alone")
                        ? "pgraft init --address " + contact + ". Its database stays. Then join with the new token."
                        : "join again with an --address that all members reach.");
        if (new InetSocketAddress(host, port).isUnresolved()) {
            throw ToolException.failed(message, "Add the name to DNS or to /etc/hosts, and repeat the command.")
                    .withDetail("This machine cannot resolve the host name.");
        }
        if (Addresses.isLocal(host)) {
            throw ToolException.failed(message, move).withDetail("This machine has the same address.");
        }
        throw ToolException.failed(
                message,
                "Open TCP port " + port + " of " + name + " for this machine, and repeat the command."
                        + (member.is("alone") && !host.equals(contact)
                                ? " If the address is in the wrong network, change it: " + move
                                : ""));
    }

    /** Empty if the member cannot be asked, but that prevents no failover. */
    private Optional<Session> logIn(Row member) {
        if (member.is("witness")) {
            return Optional.empty();
        }
        final String name = member.text("name");
        try {
            return Optional.of(Session.open(login.at(member.text("host"), (int) member.number("port"))));
        } catch (ToolException e) {
            if (needsServer(member) && e.getMessage().matches("(?s).*(pgraft_member_|SSL|channel binding).*")) {
                throw ToolException.failed(
                                name + " does not admit the members from this machine",
                                "Correct ssl or pg_hba.conf on " + name
                                        + ", or repeat pgraft init or pgraft join there.")
                        .withDetail(e.getMessage());
            }
            Output.warn("it is not known yet whether " + name + " can connect to this machine: " + e.getMessage());
            return Optional.empty();
        }
    }

    private static void connectBack(Session member, String name, String host, int port) {
        final String error = member.text("SELECT pgraft_check_port($1, $2)", host, port);
        if (error != null) {
            throw ToolException.failed(
                    name + " cannot connect to this machine at " + HostPort.format(host, port) + ": " + error,
                    "Open TCP port " + port + " of this machine for " + name + ", and repeat the command. If " + host
                            + " does not lead from there to this machine, use another --address.");
        }
    }
}
