package org.pgraft.tool.pooler;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.Ports;
import org.pgraft.tool.machine.RootHelper;
import org.pgraft.tool.machine.RootLogin;
import org.pgraft.tool.root.PoolerSteps;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code pgraft pooler setup}. */
@Command(
        name = "setup",
        header = "Configure the pooler of this machine, and start its service.",
        description = {
            "Creates a role for this machine, and the extension if it is missing. For this, it needs a"
                    + " superuser with a password, and pg_hba.conf must admit this machine on all servers. It"
                    + " asks for the password, or reads PGPASSWORD, and does not store it.",
            "Repeat the command to change the options; this restarts the service. It keeps local.ini, the file"
                    + " for your own settings of PgBouncer, and replaces the other files. The pooler forgets"
                    + " what it has learned about the cluster."
        })
public final class SetupCommand implements Action {

    @Mixin
    private PoolerOptions options;

    @Mixin
    private PoolerDirectory directory;

    @Mixin
    private Confirmation confirmation;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        options.check();
        final PoolerPrograms programs = PoolerPrograms.find();
        final Account owner = owner();
        final PoolerFiles files = new PoolerFiles(directory.path());
        final Properties earlier = directory.checkWritable() ? files.read() : new Properties();
        final Optional<PoolerService> service = directory.isDefault() ? PoolerService.find() : Optional.empty();
        final boolean replacesPgBouncer =
                service.filter(PoolerService::replacesPgBouncer).isPresent();
        final String password = earlier.getProperty("password", Generation.random(24));
        PoolerSteps.allow(
                directory.path(), service.isPresent(), replacesPgBouncer, files.texts(options, programs, password));
        final Endpoint login = RootLogin.leaveRoot(List.of(new Endpoint(Map.of())), Optional.of(owner))
                .get(0);
        checkTlsFiles(owner);
        if (!replacesPgBouncer) {
            checkPorts(earlier);
        }

        final List<String> changes = new ArrayList<>(List.of(
                "create or update the role " + options.role(), "write the configuration to " + directory.path()));
        service.ifPresent(found -> changes.addAll(found.changes()));
        final PoolerRole role = new PoolerRole(options, login);
        final List<Row> members;
        try (Session primary = role.logIn()) {
            role.checkPrimary(primary);
            if (!confirmation.approve(out, changes, "Set up the pooler?")) {
                return;
            }
            role.create(primary, password, options.name.equals(earlier.getProperty("name")));
            members = role.members(primary);
        }
        final List<String> notes = new ArrayList<>(role.checkServers(password));
        notes.addAll(role.checkMembers(members, password));
        RootHelper.call(PoolerSteps.WRITE);

        if (!programs.preparesStatements()) {
            notes.add("PgBouncer " + programs.version()
                    + " does not support prepared statements. Turn them off in your driver, or install 1.21 or later.");
        }
        if (!programs.servesAllDatabases()) {
            notes.add("With this version, clients can only use the database " + options.database
                    + ". To choose another one, use --database.");
        }
        notes.forEach(out::say);
        out.field("notes", notes);
        start(out, service);
    }

    private void start(Output out, Optional<PoolerService> service) throws IOException, InterruptedException {
        if (service.isPresent()) {
            out.say("starting the service");
            service.get().restart(options.localAddress(), options.port);
        } else {
            out.say("Start the pooler with: pgraft pooler run"
                    + (directory.isDefault() ? "" : " --dir " + directory.path()));
        }
        final String writes = HostPort.format(options.localAddress(), options.port);
        final String reads = HostPort.format(options.localAddress(), options.readPort());
        out.say("Connect to " + writes + " for the primary, and to " + reads + " for reads from standbys.");
        out.field("started", service.isPresent());
        out.field("writes", writes);
        out.field("reads", reads);
    }

    /** PgBouncer refuses to run as root. */
    private static Account owner() {
        if (!Account.startedByRoot()) {
            return Account.current();
        }
        return Account.named("postgres")
                .orElseThrow(() -> ToolException.failed(
                        "the user postgres does not exist",
                        "Create it, or run this command as the user of the pooler."));
    }

    private void checkTlsFiles(Account owner) {
        for (Path file : options.tlsFiles()) {
            if (!Files.isReadable(file)) {
                throw ToolException.failed(
                        "the user " + owner.name() + " cannot read " + file, "Check its path and its permissions.");
            }
        }
    }

    private void checkPorts(Properties earlier) {
        final List<String> own = List.of(earlier.getProperty("port", ""), earlier.getProperty("read_port", ""));
        for (int port : List.of(options.port, options.readPort())) {
            if (!own.contains(Integer.toString(port)) && Ports.responds(options.localAddress(), port)) {
                throw ToolException.failed(
                        "another program uses port " + port,
                        "Stop it, or choose other ports with --port and --read-port.");
            }
        }
    }
}
