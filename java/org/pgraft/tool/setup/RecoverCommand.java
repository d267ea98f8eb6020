package org.pgraft.tool.setup;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.credentials.SharedCredentials;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Plan;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.machine.NodeFiles;
import org.pgraft.tool.machine.Ports;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Makes a surviving member the only member of a new cluster, with the same database and keys. */
@Command(
        name = "recover",
        header = "Continue with this server after the majority of the members is lost for good.",
        description = "The command refuses while a majority responds. It shows what can be lost, and asks whether the"
                + " others are off for good. This server becomes the primary of a new cluster with new"
                + " credentials, which refuses the old members. Run it as root.")
public final class RecoverCommand implements Action {
    private static final String POSITION = """
    SELECT pg_is_in_recovery() AS standby, date_trunc('second', pg_last_xact_replay_timestamp()) AS committed,
           greatest(min_recovery_end_timeline, timeline_id) AS timeline, lsn, (lsn - '0/0')::bigint AS bytes
      FROM pg_control_recovery(), pg_control_checkpoint(), (SELECT CASE WHEN pg_is_in_recovery()
           THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
           ELSE pg_current_wal_lsn() END) l(lsn)
    """;

    /** A standby keeps the exclusive locks of its lost primary until it is promoted, also those on the catalog. */
    private static final String WITHOUT_SESSION =
            "Repeat the command. If it fails again, the lost primary may have left a lock on the catalog. To keep the"
                    + " database without the key-value store, switch the other members off for good, and run pgraft"
                    + " leave --force. Then start the server, and run pg_ctl promote and pgraft init.";

    @Option(
            names = "--without-keys",
            description = "Begin with an empty key-value store, for example because that of this member is corrupted.")
    private boolean withoutKeys;

    @Mixin
    private ServerOption server;

    @Mixin
    private Confirmation confirmation;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final Machine machine = server.machine();
        final Service service = Service.of(machine.server());
        final Path keys = machine.credentials().path().resolve("recovered-keys");
        final Plan plan = new Plan();
        final Node node;
        if (machine.isRecovering()) {
            node = machine.member();
        } else {
            if (!machine.ensureRunning(service, out, confirmation)) {
                return;
            }
            node = inspect(machine, plan);
            plan.add(
                    withoutKeys ? "begin with an empty key-value store" : "save the key-value store of this member",
                    () -> begin(machine, node, keys));
        }
        final boolean configured = machine.node().equals(Optional.of(node));
        final Setup setup = new Setup(
                machine,
                service,
                node,
                configured ? machine.credentials().read() : SharedCredentials.of(node.clusterId(), Generation.create()),
                false);
        final ConfigFiles config = machine.configFiles();
        if (machine.server().setting("pgraft.failover_priority").equals("0")) {
            config.setOwn("pgraft.failover_priority", "");
        }
        if (!machine.server().setting("recovery_min_apply_delay").equals("0")) {
            config.set("recovery_min_apply_delay", "0");
        }
        setup.addTo(plan, config, out);
        plan.add("make " + node.name() + " the primary of a new cluster", () -> form(machine, keys));
        if (plan.carryOut(
                out,
                confirmation,
                "If the others are only disconnected, there will be two databases. Are they off for good?")) {
            setup.open(out, () -> {});
            Files.delete(machine.recovering());
            Files.deleteIfExists(keys);
        }
    }

    private static Node inspect(Machine machine, Plan plan) throws IOException, InterruptedException {
        final NodeFiles files = machine.files();
        final Map<Integer, InetSocketAddress> voters = files.voters();
        if (voters.isEmpty()) {
            throw ToolException.failed(
                    "this server is not a member of a cluster", "Run this command on a surviving member.");
        }
        final List<InetSocketAddress> others = files.otherVoters();
        final List<InetSocketAddress> lost = lostVoters(files);
        lost.forEach(other -> plan.note(
                "the member at " + HostPort.format(other.getHostString(), other.getPort()) + " does not respond"));
        if (2 * lost.size() > voters.size()) {
            plan.note("warning: if the others run again, they accept writes in a second database");
        }
        try (Session session = machine.connect()) {
            if (session.text("SHOW pgraft.witness").equals("on")
                    || !session.is("SELECT true FROM pg_extension WHERE extname = 'pgraft'")) {
                throw ToolException.failed(
                        "this server has no copy of the database, or no extension in the database postgres",
                        "Run this command on another survivor, or restore a backup.");
            }
            if (session.text("SHOW pgraft.failover").equals("off")) {
                throw ToolException.failed(
                        "this cluster has no failover",
                        "Save its keys with pgraft_rescue(), and restore them into a new cluster.");
            }
            final Row own = session.rows(POSITION).get(0);
            plan.note("this server has " + describe(own));
            plan.note(
                    own.is("standby")
                            ? "warning: later commits and changes of keys are lost, also if they were acknowledged"
                            : "warning: it was the primary; if another server has taken over since, the commits"
                                    + " there are lost");
            for (InetSocketAddress other : others) {
                if (!lost.contains(other)) {
                    plan.note(
                            compare(own, new Target().memberLogin(session).at(other.getHostString(), machine.port())));
                }
            }
            final InetSocketAddress address = machine.node()
                    .map(node -> InetSocketAddress.createUnresolved(node.host(), node.port()))
                    .orElse(voters.get(files.nodeId()));
            if (address == null) {
                throw ToolException.failed(
                        "this server is not a voting member", "Run this command on another survivor.");
            }
            final String name = session.text("SHOW pgraft.name");
            return new Node(
                    Node.newClusterId(),
                    files.nodeId(),
                    name.isEmpty() ? "n" + files.nodeId() : name,
                    address.getHostString(),
                    address.getPort(),
                    false,
                    false);
        } catch (ToolException e) {
            throw e.isTemporary() ? e.withHint(WITHOUT_SESSION) : e;
        }
    }

    private static List<InetSocketAddress> lostVoters(NodeFiles files) throws IOException {
        final List<InetSocketAddress> lost = files.otherVoters().stream()
                .filter(other -> !Ports.responds(other.getHostString(), other.getPort()))
                .toList();
        if (2 * lost.size() < files.voters().size()) {
            throw ToolException.failed(
                    "a majority of the members responds, so there is nothing to recover",
                    "Run pgraft doctor. Replace a lost machine with pgraft join --replace.");
        }
        return lost;
    }

    private static String compare(Row own, Endpoint survivor) {
        try (Session session = Session.open(survivor)) {
            final Row other = session.unfenced().rows(POSITION).get(0);
            final boolean ahead = Comparator.<Row>comparingLong(row -> row.number("timeline"))
                            .thenComparingLong(row -> row.number("bytes"))
                            .compare(other, own)
                    > 0;
            return (ahead ? "warning: less is lost if you recover on " + survivor + ", which has " : survivor + " has ")
                    + describe(other);
        } catch (ToolException e) {
            return "warning: " + survivor + " runs, and may have more data: " + e.getMessage();
        }
    }

    private static String describe(Row position) {
        return "the WAL up to " + position.text("lsn") + " on timeline " + position.text("timeline")
                + (position.is("standby") && position.text("committed") != null
                        ? "; its last replayed commit is from " + position.text("committed")
                        : "");
    }

    private void begin(Machine machine, Node node, Path keys) throws IOException, InterruptedException {
        // The question can have been open for long.
        lostVoters(machine.files());
        machine.createDirectories();
        Files.deleteIfExists(keys);
        if (!withoutKeys) {
            final Endpoint local = machine.server().endpoint();
            Wait.until(Primary.PATIENCE, () -> {
                try (Session session = Session.open(local)) {
                    // The plan has shown the warning of this function.
                    session.rows("SET client_min_messages = error");
                    return session.limit(Duration.ofHours(1)).is("SELECT true FROM pgraft_rescue($1)", keys);
                }
            });
        }
        DurableFile.replace(machine.recovering(), node.clusterId().getBytes(StandardCharsets.UTF_8), "rw-------");
    }

    private static void form(Machine machine, Path keys) throws IOException, InterruptedException {
        final Endpoint local = machine.server().endpoint();
        Wait.until(Primary.PATIENCE, () -> {
            try (Session session = Session.open(local)) {
                session.limit(Duration.ofHours(1));
                return machine.files().isMember()
                        || (Files.exists(keys)
                                ? session.is("SELECT pgraft_init($1)", keys)
                                : session.is("SELECT pgraft_init()"));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }
}
