package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Stack;
import java.util.stream.Stream;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.Members;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.machine.Sandbox;
import org.pgraft.tool.machine.Sandbox.Node;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The commands that look at single servers. */
final class Inspection {
    private Inspection() {}

    @Command(
            name = "status",
            header = "Show the process, the ports and the state of each server.",
            description = "Unlike pgraft status, it asks each server about itself, and also works if all are down.")
    static final class Status implements Action {
        @Mixin
        private SandboxOption option;

        @Override
        public void run(Output out) throws IOException, InterruptedException {
            final Sandbox sandbox = option.open();
            final Optional<Members> members =
                    sandbox.hasFailover() ? sandbox.leader().map(Status::members) : Optional.empty();
            final List<Map<String, Object>> rows = new ArrayList<>();
            for (Node node : sandbox.nodes()) {
                final Map<String, Object> row = describe(node);
                if (sandbox.hasFailover()) {
                    final Map<String, Object> server = members.flatMap(all -> all.find(node.name()))
                            .map(member -> member.row().values())
                            .orElse(Map.of());
                    row.put("postgres", server.get("role"));
                    row.put("postgres_state", server.get("state"));
                    row.put("lag_bytes", server.get("lag_bytes"));
                }
                rows.add(row);
            }
            out.table("nodes", rows);
        }

        private static Members members(Node leader) {
            try (Session session = Session.open(leader.endpoint())) {
                return Members.asKnown(session);
            }
        }

        private static Map<String, Object> describe(Node node) {
            final Optional<Long> pid = node.server().postmaster().map(ProcessHandle::pid);
            final Map<String, Object> own =
                    pid.flatMap(running -> node.ask("""
                SELECT CASE WHEN pgraft_is_leader() THEN 'leader' WHEN state = 'leader' THEN 'no lease'
                        ELSE state END AS state,
                    current_term AS term, 'n' || nullif(leader_id, 0) AS leader, applied_index
                FROM pgraft_node_status()""")).map(Row::values).orElse(Map.of());
            final Map<String, Object> row = new LinkedHashMap<>();
            row.put("node", node.name());
            row.put("process", pid.isPresent() ? "up" : "down");
            row.put("pid", pid.orElse(null));
            row.put("port", node.port());
            row.put("peer_port", node.peerPort());
            List.of("state", "term", "leader", "applied_index").forEach(column -> row.put(column, own.get(column)));
            return row;
        }
    }

    /** Treats all words after the node as arguments, also {@code -h} and {@code --json}. */
    static final class StopAtNode implements CommandLine.IParameterConsumer {
        @Override
        public void consumeParameters(Stack<String> words, CommandLine.Model.ArgSpec node, CommandSpec command) {
            node.setValue(words.pop());
            while (!words.isEmpty()) {
                ((Wrapper) command.userObject()).arguments.add(words.pop());
            }
        }
    }

    /** A command that becomes another program. */
    abstract static class Wrapper implements Action {
        @Spec
        private CommandSpec spec;

        @Mixin
        private SandboxOption option;

        @Parameters(index = "0", paramLabel = "NODE", description = "The node.", parameterConsumer = StopAtNode.class)
        private String name;

        @Parameters(index = "1..*", paramLabel = "ARGUMENT", description = "Passed to the program, except --dir.")
        private List<String> arguments = new ArrayList<>();

        @Override
        public void run(Output out) throws IOException, InterruptedException {
            if (spec.findOption("--json").<Boolean>getValue()) {
                throw ToolException.usage(
                        spec.name() + " does not support --json", "Put options of psql or tail after the node.");
            }
            final List<String> others = option.takeFrom(arguments);
            final Sandbox sandbox = option.open();
            Programs.replaceWith(
                    Stream.concat(program(sandbox, sandbox.node(name)).stream(), others.stream())
                            .toList(),
                    this instanceof Psql);
        }

        abstract List<String> program(Sandbox sandbox, Node node);
    }

    @Command(
            name = "psql",
            header = "Open a session on a server.",
            description = "The arguments and the exit status are those of psql.")
    static final class Psql extends Wrapper {
        @Override
        List<String> program(Sandbox sandbox, Node node) {
            return List.of(
                    sandbox.installation().program("psql").toString(),
                    "--host=" + sandbox.sockets(),
                    "--port=" + node.port(),
                    "--username=postgres",
                    "--dbname=postgres");
        }
    }

    @Command(
            name = "logs",
            header = "Show the end of a server log.",
            description = "The arguments and the exit status are those of tail, as in pgraft sandbox logs n2 -f.")
    static final class Logs extends Wrapper {
        @Override
        List<String> program(Sandbox sandbox, Node node) {
            return List.of("tail", node.log().toString());
        }
    }
}
