package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.RootHelper;
import org.pgraft.tool.machine.Sandbox;
import org.pgraft.tool.root.SandboxSteps;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The commands that create and delete a sandbox. */
final class Creation {
    private Creation() {}

    /** Deletes the configuration last, so that it can be repeated. */
    private static void delete(Sandbox sandbox) throws IOException, InterruptedException {
        final Path directory = sandbox.directory();
        Nodes.inParallel(sandbox.nodes(), node -> sandbox.stop(node, Sandbox.StopMode.IMMEDIATE));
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
            final LocalCredentials credentials = new LocalCredentials(sandbox.directory(), sandbox.clusterId());
            Nodes.inParallel(sandbox.nodes(), node -> Nodes.create(sandbox, node, credentials));
            NewSandbox.complete(sandbox);
            out.say("created " + sandbox.nodes().size() + " nodes in " + sandbox.directory()
                    + " (servers of PostgreSQL " + sandbox.installation().version() + ", user "
                    + Account.current().name() + ")");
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
