package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.BiConsumer;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.Members;
import org.pgraft.tool.cluster.NewMember;
import org.pgraft.tool.cluster.TimeLimit;
import org.pgraft.tool.machine.Sandbox;
import org.pgraft.tool.machine.Sandbox.Node;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The commands that add and remove nodes. */
final class Membership {
    private Membership() {}

    /** Exists from the creation of a node until it is a member, so that a repeated command continues with it. */
    private static Path joining(Node node) {
        return node.directory().resolve(node.name() + ".joining");
    }

    private static Session connect(Sandbox sandbox, TimeLimit limit) {
        return Session.open(sandbox.member().orElseThrow(Members::noLeader).endpoint())
                .limit(limit.or(TimeLimit.CHANGE));
    }

    /** Creates and starts one more node, and lets {@code change} make it a member. */
    static Node grow(Sandbox before, TimeLimit limit, BiConsumer<NewMember, Session> change)
            throws IOException, InterruptedException {
        try (Session session = connect(before, limit)) {
            // Without a leader, nothing is created.
            Members.current(session);
            final Sandbox sandbox = Files.exists(joining(last(before))) ? before : create(before);
            final Node node = last(sandbox);
            change.accept(Nodes.startWaiting(sandbox, node), session);
            Files.delete(joining(node));
            return node;
        }
    }

    private static Sandbox create(Sandbox before) throws IOException, InterruptedException {
        final Node last = last(before);
        // The ids of removed nodes are not used again.
        int id = last.id() + 1;
        while (Files.exists(before.directory().resolve("n" + id))) {
            id++;
        }
        final Sandbox sandbox = Nodes.extended(before, id, last.port(), last.peerPort());
        Nodes.createWaiting(sandbox, last(sandbox));
        Nodes.write(joining(last(sandbox)), "");
        sandbox.save();
        return sandbox;
    }

    private static Node last(Sandbox sandbox) {
        return sandbox.nodes().get(sandbox.nodes().size() - 1);
    }

    /** Stops a node that is no member, forgets it, and returns a note on its files. */
    private static String drop(Sandbox sandbox, Node node) throws IOException, InterruptedException {
        Nodes.stop(sandbox, node, Nodes.Mode.FAST);
        new NodeCertificates(sandbox).forget(node);
        sandbox.with(sandbox.nodes().stream()
                        .filter(other -> !other.equals(node))
                        .toList())
                .save();
        return "; its data stays in " + node.server().data() + " and "
                + node.server().data() + ".pgraft";
    }

    @Command(
            name = "add",
            header = "Create one more server, and add it to the cluster.",
            description = "After an interruption, it continues with the same server.")
    static final class Add implements Action {
        @Mixin
        private SandboxOption option;

        @Mixin
        private TimeLimit limit;

        @Override
        public void run(Output out) throws IOException, InterruptedException {
            final String name = grow(option.open(), limit, NewMember::add).name();
            out.say("added " + name);
            out.field("added", name);
        }
    }

    @Command(
            name = "replace",
            header = "Create one more server, and replace a member with it.",
            description = "The old server is stopped, and its data stays.")
    static final class Replace implements Action {
        @Mixin
        private SandboxOption option;

        @Mixin
        private TimeLimit limit;

        @Parameters(paramLabel = "NODE", description = "The old member, which can be down.")
        private String name;

        @Override
        public void run(Output out) throws IOException, InterruptedException {
            final Sandbox sandbox = option.open();
            final Node old = sandbox.node(name);
            if (Files.exists(joining(old)) || !isMember(sandbox, old)) {
                throw ToolException.usage(
                        old.name() + " is not a member", "Run pgraft sandbox remove " + old.name() + ".");
            }
            final Node added = grow(sandbox, limit, (member, session) -> member.replace(session, old.id()));
            out.say("replaced " + old.name() + " with " + added.name() + drop(option.open(), old));
            out.field("replaced", old.name());
            out.field("by", added.name());
        }

        /** An interrupted replacement can have removed it already. */
        private boolean isMember(Sandbox sandbox, Node node) {
            try (Session session = connect(sandbox, limit)) {
                return Files.exists(joining(last(sandbox)))
                        || Members.current(session).find(node.name()).isPresent();
            }
        }
    }

    @Command(
            name = "remove",
            header = "Remove a member, and stop its server.",
            description = "Its data stays. A server that is not a member is only stopped.")
    static final class Remove implements Action {
        @Mixin
        private SandboxOption option;

        @Mixin
        private TimeLimit limit;

        @Parameters(paramLabel = "NODE", description = "The member, which can be down.")
        private String name;

        @Override
        public void run(Output out) throws IOException, InterruptedException {
            final Sandbox sandbox = option.open();
            final Node node = sandbox.node(name);
            try (Session session = connect(sandbox, limit)) {
                if (Members.current(session).find(node.name()).isPresent()) {
                    session.rows("SELECT pgraft_remove_node($1::integer)", node.id());
                }
            }
            out.say("removed " + node.name() + drop(sandbox, node));
            out.field("removed", node.name());
        }
    }
}
