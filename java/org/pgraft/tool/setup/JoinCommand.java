package org.pgraft.tool.setup;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.shared.credentials.SharedCredentials;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Plan;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.MemberStatus;
import org.pgraft.tool.cluster.Members;
import org.pgraft.tool.config.ClusterConfig;
import org.pgraft.tool.machine.Ports;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.network.Addresses;
import org.pgraft.tool.network.JoinConnections;
import org.pgraft.tool.network.Token;
import org.pgraft.tool.network.TokenOption;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Checks that the server of this machine can join, and configures it. {@link Admission} then adds it. */
@Command(
        name = "join",
        header = "Add the server of this machine to a cluster.",
        description = {
            "The server must be empty, or a standby of the primary. The command asks for a token, shows its"
                    + " changes, and returns when the server streams and counts. The second member gets its"
                    + " vote together with the third. Members of another site get none. Run it as root.",
            "On a member, it only repairs the setup, and needs no token. A member that was off during pgraft rotate"
                    + " needs one, and fetches the new credentials."
        })
public final class JoinCommand implements Action {
    /** Certificates are valid since one day before their authority was created. */
    private static final Duration CLOCK_DIFFERENCE_MAX = Duration.ofHours(23);

    private static final String SYSTEM = "SELECT system_identifier FROM pg_control_system()";
    private static final String VERSION = "SELECT current_setting('server_version_num')::integer / 10000";

    @Parameters(paramLabel = "HOST[:PORT]", description = "PostgreSQL server of any member, except a witness.")
    private String address;

    @Mixin
    private TokenOption tokenOption;

    @Option(names = "--witness", description = "This member only votes, and has no copy of the data.")
    private boolean witness;

    @Option(
            names = "--replace",
            paramLabel = "NAME",
            description = "Take the place and the name of a member whose machine is lost or reinstalled.")
    private String replace;

    @Option(names = "--read-only", description = "The new site only serves reads, and need not take over (preview).")
    private boolean readOnly;

    @Mixin
    private NodeOptions options;

    @Mixin
    private ServerOption server;

    @Mixin
    private Confirmation confirmation;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final HostPort contact = Ports.server(address);
        tokenOption.readFile();
        final Machine machine = server.machine().settled();
        Programs.requireForServer();
        machine.refuseOwnSettings();
        final Service service = Service.of(machine.server());
        final SharedCredentials shared = !tokenOption.hasUnexpired() && isMemberAt(contact, machine)
                ? machine.credentials().read()
                : fetchCredentials(tokenOption.get(), contact, machine, out);
        // The token can expire during a long copy.
        final Endpoint login =
                Endpoint.ofMember(shared.used().role(), shared.used().password());
        final Primary primary = new Primary(List.of(login.at(contact.host(), contact.port())), login);

        final Optional<Node> earlier =
                machine.node().filter(node -> node.clusterId().equals(shared.clusterId()));
        if (earlier.isEmpty()) {
            if (!machine.ensureRunning(service, out, confirmation)) {
                return;
            }
            checkData(machine, primary);
        }
        final Members members = primary.ask(Members::measured);
        final Plan plan = new Plan();
        final Node node;
        if (earlier.isPresent() && continues(earlier.get(), machine, members)) {
            node = earlier.get();
            requireSame(node, members);
        } else {
            final boolean onlyVotes =
                    witness || machine.node().filter(Node::witness).isPresent();
            if (earlier.isPresent() && !onlyVotes) {
                MachineRequirements.checkAgain(machine.server().endpoint(), primary);
            }
            final JoinConnections connections = new JoinConnections(primary::rows, login, contact.host(), onlyVotes);
            node = newNode(machine, shared.clusterId(), members, connections, primary);
            planReplacement(plan, members, primary);
        }
        new Setup(machine, service, node, shared).addTo(plan, machine.configFiles(), out);
        if (!earlier.equals(Optional.of(node))) {
            plan.note("add " + node.name() + " to the cluster, as a "
                    + (node.witness() ? "witness" : "standby with a copy of the primary")
                    + (node.site().name().equals(Site.DEFAULT)
                            ? ""
                            : ", at site " + node.site().name()));
            if (!node.witness() && primary.ask(ClusterConfig::latestVersion) > 0) {
                plan.note("use the settings and access rules of the cluster, and remove this server's copies of them");
            }
        }
        if (!node.witness()) {
            BaseBackups.check(primary, plan);
        }
        if (plan.carryOut(out, confirmation, "Make these changes for " + node.name() + " at " + node.host() + "?")) {
            new Admission(machine, service, node, primary, out).run();
        }
    }

    /** Whether the server at this address knows this member. Both sides prove that they have its password. */
    private boolean isMemberAt(HostPort contact, Machine machine) {
        if (machine.node().isEmpty()) {
            return false;
        }
        try (Session session = Session.open(machine.login().at(contact.host(), contact.port()))) {
            return machine.files().hasMemberData()
                    && continues(machine.member(), machine, Members.read(session.unfenced()));
        } catch (ToolException | IOException e) {
            // The login with a token reports the cause, or replaces the credentials.
            return false;
        }
    }

    /** A repetition must not succeed without doing what its options say. */
    private void requireSame(Node node, Members members) {
        options.requireSame(node);
        if ((witness && !node.witness()) || (readOnly && !node.site().readOnly())) {
            throw ToolException.usage(
                    node.name() + " has joined without " + (witness && !node.witness() ? "--witness" : "--read-only"),
                    "Run pgraft leave first.");
        }
        if (members.any(member -> isReplaced(member) && member.id() != node.id())) {
            throw ToolException.usage(
                    node.name() + " is a member already, so it cannot replace " + replace,
                    "Run pgraft remove " + replace + ".");
        }
    }

    private static Session logIn(Token token, HostPort contact, Machine machine, Output out)
            throws IOException, InterruptedException {
        try {
            return token.logIn(contact, out);
        } catch (ToolException e) {
            if (machine.node().isEmpty() && Addresses.isLocal(contact.host()) && contact.port() == machine.port()) {
                throw e.withHint(contact.host() + " is an address of this machine. Specify an address of a member that"
                        + " only its machine has.");
            }
            throw e;
        }
    }

    private static SharedCredentials fetchCredentials(Token token, HostPort contact, Machine machine, Output out)
            throws IOException, InterruptedException {
        try (Session session = logIn(token, contact, machine, out)) {
            final String version = session.unfenced().text(VERSION);
            if (!version.equals(machine.server().installation().version())) {
                throw ToolException.failed(
                        "the cluster uses PostgreSQL " + version + ", but this server does not",
                        "Install the same major version.");
            }
            final Instant now = new MemberRoles(session).now();
            if (Duration.between(now, Instant.now()).abs().compareTo(CLOCK_DIFFERENCE_MAX) > 0) {
                throw ToolException.failed(
                        "the clock of this machine differs from that of " + contact.host() + ", which shows " + now,
                        "Correct the wrong clock. Otherwise certificates are not valid.");
            }
            final Path file = new CredentialsDirectory(Path.of(session.text("SHOW pgraft.credentials_dir"))).shared();
            return SharedCredentials.decode(
                    session.text("SELECT pg_read_file($1)", file).getBytes(StandardCharsets.UTF_8));
        }
    }

    private void checkData(Machine machine, Primary primary) throws IOException, InterruptedException {
        if (machine.node().isPresent() && machine.files().hasMemberData()) {
            throw ToolException.failed(
                    "this server is the member " + machine.member().name() + " of another cluster",
                    "It can have commits that no other server has. Save them, then replace it by an empty server.");
        }
        try (Session session = machine.connect()) {
            // Any other copy can have commits that the primary lacks.
            final boolean follows = !witness
                    && session.is("SELECT status = 'streaming' FROM pg_stat_wal_receiver")
                    && session.text(SYSTEM).equals(primary.ask(other -> other.text(SYSTEM)));
            final Optional<String> object = follows ? Optional.empty() : Databases.userObject(session);
            if (object.isPresent()) {
                throw ToolException.failed(
                                "this server already has data",
                                "If you do not need the data, replace the server by an empty one"
                                        + machine.server()
                                                .debianName()
                                                .map(name -> name.replaceFirst("-", " "))
                                                .map(name -> ": pg_dropcluster --stop " + name
                                                        + " && pg_createcluster --start " + name)
                                                .orElse(", with initdb."))
                        .withDetail("It has the " + object.get() + ".");
            }
            Machine.requireLibrary(session);
            if (!witness) {
                MachineRequirements.check(session, primary);
            }
        }
    }

    /** Whether the server is still the member that its settings describe. Otherwise it joins with a new id. */
    private boolean continues(Node node, Machine machine, Members members) throws IOException {
        return node.owns(machine.files())
                && NodeOptions.isHere(node)
                && machine.files().isMember()
                && members.any(member -> member.id() == node.id() && !(member.isGone() && isReplaced(member)));
    }

    private boolean isReplaced(MemberStatus member) {
        return member.serverName().equals(replace);
    }

    private Node newNode(Machine machine, String cluster, Members members, JoinConnections connections, Primary primary)
            throws IOException, InterruptedException {
        final Optional<Node> earlier = machine.node();
        final String name = options.name(Optional.ofNullable(replace).or(() -> earlier.map(Node::name)));
        final String host = options.host(earlier, Optional.of(connections.contact()));
        final int port = options.port(earlier, host);
        final Site site = Site.among(
                members,
                options.site()
                        .or(() -> members.first(this::isReplaced).map(MemberStatus::site))
                        .or(() -> earlier.filter(node -> node.clusterId().equals(cluster))
                                .map(node -> node.site().name())),
                readOnly);
        connections.requireOutgoing();
        for (MemberStatus member : members.all()) {
            if (!isReplaced(member)
                    && (member.serverName().equals(name) || (member.host().equals(host) && member.port() == port))) {
                throw ToolException.failed(
                        "the cluster already has a member " + member.serverName() + " at "
                                + HostPort.format(member.host(), member.port()),
                        "If its machine is lost or reinstalled, add --replace " + member.serverName()
                                + ". Otherwise, choose another --name.");
            }
        }
        connections.requireIncoming(host, port, machine.port());
        final int id = confirmation.isDryRun()
                ? members.all().getLast().id() + 1
                : primary.ask(session -> new MemberRoles(session).nextNodeId());
        return new Node(cluster, id, name, host, port, connections.witness(), false, site);
    }

    private void planReplacement(Plan plan, Members members, Primary primary) {
        if (replace == null) {
            return;
        }
        final Optional<MemberStatus> old = members.first(this::isReplaced);
        if (old.isEmpty()) {
            // An interrupted command can have removed it.
            plan.note("warning: there is no member " + replace + ", so none is removed; the members are "
                    + members.all().stream().map(MemberStatus::serverName).collect(Collectors.joining(", ")));
            return;
        }
        if (!old.get().isGone()) {
            throw ToolException.failed(
                    replace + " is running", "Join without --replace, and then run pgraft leave on " + replace + ".");
        }
        old.get().removalWarning().ifPresent(plan::note);
        plan.add(
                "remove the member " + replace + " at " + old.get().host() + " from the cluster",
                () -> primary.run(session -> session.rows(
                        "SELECT pgraft_remove_node($1::integer)", old.get().id())));
    }
}
