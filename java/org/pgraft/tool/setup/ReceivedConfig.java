package org.pgraft.tool.setup;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.config.ClusterConfig;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;

/**
 * How the server of this machine uses the configuration of its cluster.
 *
 * @param all the rows of {@code pgraft_config()}
 */
record ReceivedConfig(String member, List<Row> all) {
    /** A new member restarts by itself, but only if the majority can spare it. */
    private static final Duration RESTART_LIMIT = Duration.ofSeconds(15);

    private static ReceivedConfig read(String member, Session session) {
        return new ReceivedConfig(member, session.rows("SELECT * FROM pgraft_config()"));
    }

    /** Waits until the server has read the current version, or has failed to. */
    static ReceivedConfig await(Machine machine, String member, Primary primary)
            throws IOException, InterruptedException {
        final long version = primary.ask(ClusterConfig::latestVersion);
        final Endpoint endpoint = machine.server().endpoint();
        return Wait.value(Primary.PATIENCE, () -> {
                    try (Session local = Session.open(endpoint);
                            Session session = primary.connect()) {
                        final boolean current = Long.parseLong(local.text("SHOW pgraft.config_version")) >= version;
                        return Optional.of(read(member, session))
                                .filter(config -> config.responds()
                                        && (current || config.error().isPresent()));
                    }
                })
                .orElseThrow(() -> ToolException.unknown(
                        member + " does not use the configuration of the cluster yet",
                        "See pgraft config show, and repeat the command."));
    }

    /** The same, but also waits for a restart that the configuration causes. */
    static ReceivedConfig awaitRestart(Machine machine, String member, Primary primary)
            throws IOException, InterruptedException {
        ReceivedConfig config = await(machine, member, primary);
        final long start = System.nanoTime();
        while (config.error().isEmpty()
                && !config.pending().isEmpty()
                && System.nanoTime() - start < RESTART_LIMIT.toNanos()) {
            TimeUnit.MILLISECONDS.sleep(500);
            config = await(machine, member, primary);
        }
        return config;
    }

    private Stream<Row> of(String name) {
        return all.stream().filter(row -> row.text("member").equals(name));
    }

    private boolean responds() {
        return of(member).allMatch(row -> row.text("source") != null);
    }

    private Optional<String> error() {
        return of(member).map(row -> row.text("error")).filter(Objects::nonNull).findFirst();
    }

    private List<String> pending() {
        return of(member)
                .filter(row -> row.is("pending_restart"))
                .map(row -> row.text("name"))
                .toList();
    }

    private List<String> rules(String name) {
        return of(name).filter(row -> row.text("name").equals(ClusterConfig.HBA))
                .flatMap(row -> Objects.toString(row.text("value"), "").lines())
                .toList();
    }

    void requireUsable() {
        if (error().isPresent()) {
            throw ToolException.failed(
                            member + " is a member, but cannot use the configuration of the cluster",
                            "Correct this machine, or change the configuration with pgraft config. Then run"
                                    + " pgraft restart --pending, and repeat the command.")
                    .withDetail(error().get());
        }
    }

    /** Warns of what would be different after a failover to this server. */
    void report(String primary, Output out) {
        if (!pending().isEmpty()) {
            out.say("warning: " + member + " needs a restart for " + String.join(", ", pending())
                    + "; run pgraft restart --pending");
        }
        final List<String> own = of(member)
                .filter(row -> row.is("differs")
                        && row.text("cluster_value") != null
                        && !row.text("source").equals("pgraft")
                        && of(primary)
                                .anyMatch(other -> other.text("name").equals(row.text("name"))
                                        && !Objects.equals(other.text("value"), row.text("value"))))
                .map(row -> row.text("name"))
                .toList();
        if (!own.isEmpty()) {
            out.say("warning: " + member + " keeps its own value of " + String.join(", ", own)
                    + "; see pgraft config show");
        }
        // libpq tries no other host after a refusal, so clients would fail although the primary works.
        final List<String> rules = rules(member);
        final List<String> missing = rules(primary).stream()
                .filter(rule -> !rules.isEmpty() && rule.startsWith("host") && !rules.contains(rule))
                .map(ConfigFiles::withoutSecrets)
                .toList();
        out.field("missing_hba_rules", missing);
        if (!missing.isEmpty()) {
            out.say("warning: this server lacks access rules of the primary. Share them with pgraft config edit:");
            missing.forEach(rule -> out.say("  " + rule));
        }
    }
}
