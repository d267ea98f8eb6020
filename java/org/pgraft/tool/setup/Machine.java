package org.pgraft.tool.setup;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Plan;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.machine.LocalServer;
import org.pgraft.tool.machine.NodeFiles;
import org.pgraft.tool.machine.RootHelper;
import org.pgraft.tool.root.ServerSteps;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Session;

/**
 * The server of this machine, with its files of pgraft.
 *
 * @param node its settings at the start of the command; empty unless this tool has configured it
 */
record Machine(LocalServer server, Optional<Node> node, NodeFiles files, CredentialsDirectory credentials) {
    private static final String WITHOUT_INIT = "In containers, and in other clusters that are set up by settings, add a"
            + " server with pgraft_add_node(). To restore a member, start it with empty directories, and run the call"
            + " of pgraft_replace_node() that pgraft doctor then shows on another member.";

    /** Exists while {@code leave} has not finished. */
    Path leaving() {
        return credentials.path().resolve("leaving");
    }

    /** Fails while another command must be completed first. */
    Machine settled() {
        if (Files.exists(leaving())) {
            throw ToolException.failed("pgraft leave was interrupted on this machine", "Repeat pgraft leave first.");
        }
        return this;
    }

    Node member() {
        return node.orElseThrow(Machine::notSetUp);
    }

    static ToolException notSetUp() {
        return ToolException.failed(
                "neither pgraft init nor pgraft join has set up this server",
                "Run this command on a machine where one of them has. " + WITHOUT_INIT);
    }

    boolean usesCredentials() throws IOException, InterruptedException {
        return !server.setting("pgraft.credentials_dir").isEmpty();
    }

    /** Fails if an operator has configured pgraft on this server. */
    void refuseOwnSettings() throws IOException, InterruptedException {
        if (node.isEmpty() && files.hasMemberData() && files.isMember()) {
            if (Files.exists(credentials.shared()) && !usesCredentials()) {
                throw ToolException.failed(
                        "postgresql.conf no longer includes the settings of this member",
                        "Add the line include_if_exists = 'pgraft.conf', on Debian include_dir = 'conf.d', and repeat"
                                + " the command.");
            }
            throw ToolException.failed(
                    "this server is a member of a cluster that was set up by settings",
                    WITHOUT_INIT + " To use this command, first remove pgraft as the guide"
                            + " \"Set up and operate by settings\" describes.");
        }
    }

    /** A session of a superuser on the running server. Waits while that starts. */
    Session connect() throws IOException, InterruptedException {
        final Endpoint endpoint = server.endpoint();
        final Session session = Wait.retry(Primary.PATIENCE, () -> {
            try {
                return Session.open(endpoint);
            } catch (ToolException e) {
                if (server.postmaster().isPresent()
                        && !e.getMessage().matches("(?s).*(authentication|password|pg_hba|does not exist).*")) {
                    throw e;
                }
                throw ToolException.failed(
                        e.getMessage(),
                        "The server must run, and admit a superuser to the database postgres through"
                                + " its Unix socket. Set PGUSER and PGPASSWORD if necessary.");
            }
        });
        if (!session.isSuperuser()) {
            session.close();
            throw ToolException.failed("this command needs a superuser", "Set PGUSER to the name of one.");
        }
        return session.unfenced();
    }

    /** Starts a stopped server, so that the command can look at it. Returns false if a dry run ends here. */
    boolean ensureRunning(Service service, Output out, Confirmation confirmation)
            throws IOException, InterruptedException {
        if (!service.isRunning() && service.mayHaveUnit()) {
            throw ToolException.failed(
                    "the server does not run", "Enable and start its service, and repeat the command.");
        }
        final Plan plan = new Plan();
        plan.add("start PostgreSQL", service::start);
        return service.isRunning() || plan.carryOut(out, confirmation, "The server does not run. Start it?");
    }

    /** Refuses a library with which the server would not start again. */
    static void requireLibrary(Session session) {
        try {
            session.command("LOAD %L", "pgraft");
        } catch (ToolException e) {
            throw ToolException.failed(
                            "this server cannot load pgraft",
                            "If pgraft was built for a newer minor version of PostgreSQL, update the server first."
                                    + " Otherwise install pgraft again.")
                    .withDetail(e.getMessage());
        }
    }

    /** The login on the other members. */
    Endpoint login() throws IOException {
        final Generation used = credentials.read().used();
        return Endpoint.ofMember(used.role(), used.password());
    }

    /** A witness or a stopped server cannot name the others. They probably use the same port. */
    Primary primary() throws IOException, InterruptedException {
        final List<Endpoint> servers = new ArrayList<>(List.of(server.endpoint()));
        final int port = port();
        for (InetSocketAddress other : files.otherVoters()) {
            servers.add(login().at(other.getHostString(), port));
        }
        return new Primary(servers, login());
    }

    int port() throws IOException, InterruptedException {
        return Integer.parseInt(server.endpoint().parameters().get("port"));
    }

    ConfigFiles configFiles() throws IOException, InterruptedException {
        return ConfigFiles.of(server);
    }

    void deleteCredentials() throws IOException, InterruptedException {
        if (Files.isWritable(credentials.path().getParent())) {
            DurableFile.delete(credentials.path());
        } else {
            DurableFile.deleteContent(credentials.path());
            RootHelper.call(ServerSteps.REMOVE_DIRECTORY, server.data(), credentials.path());
        }
    }

    /** Creates the directories next to the data directory. Its parent can belong to root. */
    void createDirectories() throws IOException, InterruptedException {
        for (Path directory : List.of(credentials.path(), files.directory())) {
            if (Files.isDirectory(directory)) {
                continue;
            }
            if (Files.isWritable(directory.getParent())
                    || !directory
                            .toString()
                            .matches(Pattern.quote(server.data().toString()) + "\\.(credentials|pgraft)")) {
                DurableFile.createDirectory(directory);
                DurableFile.sync(directory.getParent());
            } else {
                RootHelper.call(ServerSteps.CREATE_DIRECTORY, server.data(), directory);
            }
        }
    }
}
