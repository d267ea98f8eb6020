package org.pgraft.tool.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Plan;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.cluster.FaultTolerance;
import org.pgraft.tool.cluster.MemberStatus;
import org.pgraft.tool.cluster.Members;
import org.pgraft.tool.machine.LocalServer;
import org.pgraft.tool.machine.NodeFiles;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Undoes init or join. */
@Command(
        name = "leave",
        header = "Remove the server of this machine from its cluster, and undo init or join.",
        description = "No data is deleted, and the server keeps the settings and access rules of the cluster."
                + " A primary first hands over. The server then keeps its copy, and is"
                + " stopped. The last member continues as a normal PostgreSQL server. Run this command"
                + " as root.")
public final class LeaveCommand implements Action {
    /** What becomes of the server. A file has the name while the command runs. */
    enum Outcome {
        /** It continues without pgraft, and accepts writes. */
        ALONE,
        /** Another server has the same data and accepts writes, so this one must remain a standby. */
        COPY;

        static Outcome read(Path file) throws IOException {
            return valueOf(Files.readString(file));
        }
    }

    @Option(
            names = "--force",
            description = "Do not contact the cluster: it no longer exists, or has removed this member.")
    private boolean force;

    @Mixin
    private ServerOption server;

    @Mixin
    private Confirmation confirmation;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final Machine machine = server.machine();
        if (!Files.exists(machine.leaving())) {
            machine.refuseOwnSettings();
        }
        if (machine.node().isEmpty() && !Files.exists(machine.credentials().path())) {
            out.say("this server is not a member; nothing was changed");
            return;
        }
        final Service service = Service.of(machine.server());
        final Plan plan = new Plan();
        Outcome outcome = Outcome.ALONE;
        if (machine.node().isPresent() || Files.exists(machine.leaving())) {
            outcome =
                    Files.exists(machine.leaving()) ? Outcome.read(machine.leaving()) : planRemoval(machine, plan, out);
            planServer(machine, service, outcome, plan);
        } else {
            machine.files().planRetirement(plan);
        }
        service.planRemoval(plan);
        plan.add("delete " + machine.credentials().path(), machine::deleteCredentials);
        if (plan.carryOut(out, confirmation, "Make these changes?")) {
            out.say(
                    outcome == Outcome.ALONE
                            ? "the server continues without pgraft"
                            : "the server has left the cluster, and is stopped; its copy of the data stays in "
                                    + machine.server().data());
            out.field("running", service.isRunning());
        }
    }

    private Outcome planRemoval(Machine machine, Plan plan, Output out) throws IOException, InterruptedException {
        final Node node = machine.member();
        final NodeFiles files = machine.files();
        // A member without a vote can have taken over by a recovery, so only the cluster can confirm this.
        final boolean onlyVoter = node.owns(files)
                && files.voters().keySet().equals(Set.of(node.id()))
                && !(force && files.knowsOthers());
        if (node.owns(files) && files.isMember() && !force && NodeOptions.isHere(node)) {
            final Primary primary = machine.primary();
            final Members members;
            try (Session session = Wait.retry(Duration.ofSeconds(15), primary::connect)) {
                session.rows("BEGIN");
                // An interrupted init may not have created it. The end of the session undoes this.
                session.rows("CREATE EXTENSION IF NOT EXISTS pgraft SCHEMA public");
                members = Members.measured(session);
            } catch (ToolException e) {
                throw e.withHint(
                        "Start the servers. If the cluster no longer exists, or has removed this member, use --force.");
            }
            if (onlyVoter && members.all().size() > 1) {
                throw ToolException.failed(
                        node.name() + " is the only member with a vote",
                        members.all().stream().allMatch(MemberStatus::isAtActiveSite)
                                ? "First run pgraft leave on the other members, or remove them with pgraft remove."
                                : "To continue at another site, first run pgraft switchover --site. Otherwise first"
                                        + " run pgraft leave on the other members.");
            }
            if (!onlyVoter && members.any(member -> member.id() == node.id())) {
                plan.add(
                        "remove " + node.name() + " from the cluster; if it is the primary, switch over first",
                        () -> primary.run(session -> remove(node, session, out)));
            }
        } else if (!onlyVoter && files.hasMemberData()) {
            plan.note("warning: the cluster is not changed; if the member " + node.name()
                    + " is gone, use pgraft remove");
            plan.note("warning: if the cluster waits for this server, it loses the commits that no other member has");
        }
        return onlyVoter || (node.first() && !files.hasMemberData() && !files.isMember()) || hasOwnData(machine)
                ? Outcome.ALONE
                : Outcome.COPY;
    }

    /** Whether it has never followed a primary. The first primary of a cluster begins timeline 2. */
    private static boolean hasOwnData(Machine machine) throws IOException, InterruptedException {
        final LocalServer server = machine.server();
        return server.setting("primary_conninfo").isEmpty()
                && !machine.member().first()
                && (machine.member().witness() || !machine.files().hasMemberData())
                && DurableFile.list(server.data().resolve("pg_wal")).stream()
                        .noneMatch(file -> file.toString().endsWith(".history"));
    }

    private static void remove(Node node, Session primary, Output out) {
        if (primary.text("SHOW pgraft.name").equals(node.name())) {
            out.progress(primary.text("SELECT pgraft_switchover()") + " takes over");
            throw ToolException.unknown(node.name() + " is still the primary", "Repeat the command.");
        }
        primary.rows("SELECT pgraft_remove_node($1::integer)", node.id());
        FaultTolerance.of(primary).report(out);
    }

    private static void planServer(Machine machine, Service service, Outcome outcome, Plan plan)
            throws IOException, InterruptedException {
        final LocalServer server = machine.server();
        plan.add("stop PostgreSQL", () -> {
            machine.createDirectories();
            DurableFile.replace(machine.leaving(), outcome.name(), "rw-------");
            service.stop();
        });
        final ConfigFiles config = machine.configFiles();
        config.undo();
        // The operator can have added libraries since.
        final String libraries = RecoverySettings.otherLibraries(server);
        config.keepShared(libraries);
        if (!config.has("shared_preload_libraries", libraries)) {
            config.setForGood("shared_preload_libraries", libraries);
        }
        if (outcome == Outcome.COPY) {
            for (Map.Entry<String, String> needed : RecoverySettings.of(server).entrySet()) {
                if (!server.setting(needed.getKey()).equals(needed.getValue())) {
                    config.setForGood(needed.getKey(), needed.getValue());
                }
            }
        }
        config.addTo(plan);
        machine.files().planRetirement(plan);
        if (outcome == Outcome.COPY) {
            plan.add("keep the data as a standby without a primary", () -> release(server.data(), outcome));
            return;
        }
        if (server.setting("listen_addresses").equals("*") && !config.has("listen_addresses", "*")) {
            plan.note("warning: clients on other machines can no longer connect, until you set listen_addresses");
        }
        plan.add("start PostgreSQL without pgraft", () -> {
            release(server.data(), outcome);
            service.start();
        });
        plan.add(
                "drop the roles of members and tokens, and the extension in the database postgres",
                () -> cleanDatabase(machine));
    }

    /** Lets the server start without pgraft. The guard goes last, so that a copy is never a primary. */
    private static void release(Path data, Outcome outcome) throws IOException {
        final Path signal = data.resolve("standby.signal");
        if (outcome == Outcome.COPY) {
            DurableFile.replace(signal, new byte[0], "rw-------");
        }
        for (Path file : DetachCommand.filesOfMember(data)) {
            if (outcome == Outcome.ALONE || !file.equals(signal)) {
                DurableFile.delete(file);
            }
        }
    }

    private static void cleanDatabase(Machine machine) throws IOException, InterruptedException {
        try (Session session = machine.connect()) {
            // The earlier settings can name standbys that no longer exist.
            session.rows("SET synchronous_commit = local");
            new MemberRoles(session).dropAll();
            session.attempt("DROP EXTENSION IF EXISTS pgraft")
                    .ifPresent(reason ->
                            Output.warn("the extension is in use, so run DROP EXTENSION pgraft later: " + reason));
        }
    }
}
