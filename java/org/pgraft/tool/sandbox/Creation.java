package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.pgraft.disk.DurableFile;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.NewMember;
import org.pgraft.tool.cluster.TimeLimit;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.RootHelper;
import org.pgraft.tool.machine.Sandbox;
import org.pgraft.tool.machine.Sandbox.Node;
import org.pgraft.tool.root.SandboxSteps;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that create and delete a sandbox. */
final class Creation {
    private Creation() {}

    /** Deletes the configuration last, so that it can be repeated. */
    private static void delete(Sandbox sandbox) throws IOException, InterruptedException {
        final Path directory = sandbox.directory();
        Nodes.inParallel(sandbox.nodes(), node -> Nodes.stop(sandbox, node, Nodes.Mode.IMMEDIATE));
        // In a copy of a sandbox, "run" is that of the original.
        if (!sandbox.sockets().endsWith("run")) {
            DurableFile.delete(sandbox.sockets());
        }
        NewSandbox.deleteAllExcept(directory.resolve(Sandbox.FILE));
        NewSandbox.remove(directory);
    }

    @Command(
            name = "init",
            header = "Create servers that form a cluster when they are started.",
            description = "For root, the servers run as the user postgres. If there is no such user, the user pgraft"
                    + " is created.")
    static final class Init implements Action {
        @Mixin
        private NewSandbox options;

        @Option(
                names = "--failover",
                description = "Make one server the primary, and the others standbys that can take over.")
        private boolean failover;

        @Override
        public void run(Output out) throws IOException, InterruptedException {
            final Sandbox sandbox = options.prepare(failover, out);
            Nodes.inParallel(sandbox.nodes(), node -> Nodes.createMember(sandbox, node));
            NewSandbox.complete(sandbox);
            out.say("created " + sandbox.nodes().size() + " nodes in " + sandbox.directory()
                    + " (servers of PostgreSQL " + sandbox.installation().version() + ", user "
                    + Account.current().name() + ")");
        }
    }

    @Command(
            name = "restore",
            header = "Create and start a sandbox from a backup of the key-value store.",
            description = "The new cluster has no failover. If you interrupt it after the first node was restored,"
                    + " add the others with pgraft sandbox add.")
    static final class Restore implements Action {
        @Mixin
        private NewSandbox options;

        @Mixin
        private TimeLimit limit;

        @Parameters(paramLabel = "FILE", description = "A file that pgraft snapshot save has written.")
        private Path backup;

        @Override
        public void run(Output out) throws IOException, InterruptedException {
            final Path file = backup.toAbsolutePath();
            final Sandbox planned = options.prepare(false, out);
            final Sandbox sandbox = planned.with(planned.nodes().subList(0, 1));
            try {
                restore(sandbox, file);
            } catch (ToolException | IOException e) {
                delete(sandbox);
                throw e;
            }
            NewSandbox.complete(sandbox);
            for (int size = 1; size < planned.nodes().size(); size++) {
                Membership.grow(Sandbox.open(sandbox.directory()), limit, NewMember::add);
            }
            out.say("restored " + file + " to " + String.join(" ", Sandbox.names(planned.nodes())) + " in "
                    + sandbox.directory());
            out.field("restored", file.toString());
        }

        private void restore(Sandbox sandbox, Path file) throws IOException, InterruptedException {
            if (sandbox.hasFailover()) {
                throw ToolException.usage(
                        "restore does not support failover", "Create the cluster with pgraft sandbox init --failover.");
            }
            if (!Files.isReadable(file)) {
                throw ToolException.failed(
                        "the user " + Account.current().name() + " cannot read " + file,
                        "Copy the file to a directory that this user can enter, and change its owner with chown.");
            }
            final Node first = sandbox.nodes().get(0);
            Nodes.createWaiting(sandbox, first);
            Nodes.startWaiting(sandbox, first);
            try (Session session = Session.open(first.endpoint())) {
                session.limit(limit.or(TimeLimit.SNAPSHOT)).rows("SELECT pgraft_backup_verify($1)", file);
                session.rows("SELECT pgraft_init($1)", file);
            }
        }
    }

    @Command(
            name = "destroy",
            header = "Stop all servers, and delete the sandbox.",
            description = "All its data is lost.")
    static final class Destroy implements Action {
        @Mixin
        private SandboxOption option;

        @Mixin
        private Confirmation confirmation;

        @Override
        public void run(Output out) throws IOException, InterruptedException {
            RootHelper.allow(SandboxSteps.class, option.directory());
            final Sandbox sandbox = option.open();
            final List<String> names = Sandbox.names(sandbox.nodes());
            if (confirmation.approve(
                    out,
                    List.of("delete " + sandbox.directory() + " with all data of " + String.join(" ", names)),
                    "Destroy the sandbox?")) {
                delete(sandbox);
                out.say("destroyed the sandbox in " + sandbox.directory());
                out.field("destroyed", names);
            }
        }
    }
}
