package org.pgraft.tool.config;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.ClusterCommand;
import org.pgraft.tool.cluster.TimeLimit;
import org.pgraft.tool.machine.PathTrust;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that take a change from the command line. */
final class Changes {
    private Changes() {}

    @Command(
            name = "set",
            header = "Change settings or access rules on all members.",
            description = "All values change together, or none. A value of pg_hba.conf or pg_ident.conf replaces the"
                    + " whole list of the cluster, unless you use --append. The command says if a"
                    + " restart is necessary.")
    static final class SetValues extends ClusterCommand.Timed {
        @Parameters(paramLabel = "NAME=VALUE", description = "A setting, or a line for one of the two lists.")
        private List<String> settings = new ArrayList<>();

        @Option(
                names = "--file",
                paramLabel = "NAME=PATH",
                description = "Read a list or a secret from a file; - is the standard input.")
        private List<String> files = new ArrayList<>();

        @Option(
                names = "--append",
                description = "Add lines at the end of pg_hba.conf or pg_ident.conf, unless the list has them.")
        private boolean append;

        @Override
        public void run(Output out) throws IOException, InterruptedException {
            final Map<String, String> values = new TreeMap<>();
            // Before the connection, because only root may be able to read a file.
            for (String file : files) {
                add(values, name(file), read(value(file)));
            }
            settings.forEach(setting -> add(values, name(setting), value(setting)));
            if (values.isEmpty()) {
                throw ToolException.usage("no setting was specified", "An example is work_mem=64MB.");
            }
            if (append && !ClusterConfig.LISTS.containsAll(values.keySet())) {
                throw ToolException.usage(
                        "--append works only for pg_hba.conf and pg_ident.conf",
                        "Set the complete value of other settings.");
            }
            try (Session session = target.connect()) {
                ClusterConfig.update(session, limit.or(TimeLimit.CHANGE), out, current -> {
                    final Map<String, String> changes = new TreeMap<>(values);
                    if (append) {
                        changes.replaceAll(current::appended);
                    }
                    return changes;
                });
            }
        }

        private static void add(Map<String, String> values, String name, String value) {
            if (values.containsKey(name) && !ClusterConfig.LISTS.contains(name)) {
                throw ToolException.usage(name + " has more than one value", "Specify each setting once.");
            }
            values.merge(name, value, (earlier, later) -> earlier + "\n" + later);
        }

        private static String name(String argument) {
            if (argument.indexOf('=') < 1) {
                throw ToolException.usage(
                        "an argument does not begin with NAME=",
                        "An example is work_mem=64MB. Quote values that contain spaces.");
            }
            return argument.substring(0, argument.indexOf('=')).strip().toLowerCase(Locale.ROOT);
        }

        private static String value(String argument) {
            return argument.substring(argument.indexOf('=') + 1);
        }

        private static String read(String file) throws IOException {
            final boolean input = file.equals("-");
            final String text = new String(
                    input ? System.in.readAllBytes() : PathTrust.read(Path.of(file)), StandardCharsets.UTF_8);
            // A failed program in a pipe must not remove all access rules.
            if (text.isBlank()) {
                throw ToolException.usage(
                        (input ? "the standard input" : file) + " is empty",
                        "To remove a value, use pgraft config reset.");
            }
            return text.replaceFirst("\r?\n\\z", "");
        }
    }

    @Command(
            name = "reset",
            header = "Remove settings or a list of access rules from the configuration.",
            description = "Then the files of each server apply again.")
    static final class Reset extends ClusterCommand.Timed {
        @Parameters(arity = "1..*", paramLabel = "NAME", description = "A setting, pg_hba.conf or pg_ident.conf.")
        private List<String> names;

        @Override
        public void run(Output out) throws IOException, InterruptedException {
            final Map<String, String> changes = new TreeMap<>();
            names.forEach(name -> changes.put(name.toLowerCase(Locale.ROOT), null));
            try (Session session = target.connect()) {
                ClusterConfig.update(session, limit.or(TimeLimit.CHANGE), out, current -> changes);
            }
        }
    }

    @Command(
            name = "revert",
            header = "Return to an earlier version of the configuration.",
            description = "This undoes all later changes, and creates a new version.")
    static final class Revert extends ClusterCommand.Timed {
        @Parameters(
                paramLabel = "VERSION",
                description = "A version in pgraft config history; 0 is the empty configuration.")
        private long version;

        @Override
        public void run(Output out) throws IOException, InterruptedException {
            try (Session session = target.connect()) {
                final ClusterConfig current = ClusterConfig.read(session);
                final Map<String, String> earlier = new TreeMap<>();
                session.rows("SELECT * FROM pgraft_config_history() WHERE version > $1 ORDER BY version DESC", version)
                        .forEach(row -> earlier.put(row.text("name"), row.text("old_value")));
                current.call(
                        session,
                        limit.or(TimeLimit.CHANGE),
                        out,
                        current.difference(earlier),
                        "SELECT pgraft_config_revert($1)",
                        version);
            }
        }
    }
}
