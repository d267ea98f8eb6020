package org.pgraft.tool.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.pgraft.shared.credentials.CertifiedKey;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.credentials.SharedCredentials;
import org.pgraft.shared.health.ServerState;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Plan;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.cluster.MemberStatus;
import org.pgraft.tool.cluster.Members;
import org.pgraft.tool.network.Token;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Row;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Takes the steps of {@link SharedCredentials}, each after all running members have taken the last one. */
@Command(
        name = "rotate",
        header = "Replace the credentials of the members, without an outage.",
        description = "These are their authority, keys and certificates, and their role and password. All tokens are"
                + " revoked. Poolers and monitoring continue. A member that is off returns with pgraft join and a new"
                + " token. Run this command on a member that is not a witness, as root or as the user of its server.")
public final class RotateCommand implements Action {
    /** A member that is just restarting must not be left out. */
    private static final Duration START = Duration.ofSeconds(15);

    @Option(
            names = "--break-in",
            description = "Also replace the root authority and the password of the metrics, and revoke the roles of"
                    + " the poolers. These clients fail until they are set up again.")
    private boolean breakIn;

    @Mixin
    private ServerOption server;

    @Mixin
    private Confirmation confirmation;

    private Machine machine;
    private Endpoint local;

    /** The last result of {@code pgraft_send_credentials()}. */
    private List<Row> answers = List.of();

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        machine = server.machine().settled();
        if (!machine.usesCredentials()) {
            throw Machine.notSetUp();
        }
        if (machine.node().filter(Node::witness).isPresent()) {
            throw ToolException.usage(
                    "a witness cannot replace the credentials", "Run this command on another member.");
        }
        if (Files.exists(machine.credentials().imposed())) {
            throw ToolException.failed(
                    "the credentials of these members come from PGRAFT_SECRET",
                    "Change the secret, and restart all members and poolers at the same time.");
        }
        machine.connect().close();
        local = machine.server().endpoint();

        Wait.until(START, () -> send().stream().allMatch(row -> row.text("fingerprint") != null));
        final List<String> off = answers.stream()
                .filter(row -> row.text("fingerprint") == null)
                .map(row -> row.text("member"))
                .toList();
        // Only now has the leader noticed a member that has just failed.
        final Members members = machine.primary().ask(RotateCommand::withSites);
        checkMajority(members, off);
        checkFenced(members, off);
        checkSites(members, off);

        final Clients clients = machine.primary().ask(Clients::of);
        final Plan plan = new Plan();
        plan.add("revoke all tokens", () -> MemberRoles.revoke(machine, role -> role.startsWith(Token.ROLE_PREFIX)));
        plan.add(
                "replace the authority, the keys and the role of the members"
                        + (breakIn ? ", the root authority, and the password of the metrics" : ""),
                () -> rotate(off, out));
        if (breakIn) {
            // Last, because a transaction of such a role can delay this step.
            plan.add(
                    "revoke the roles of the poolers: "
                            + (clients.poolers().isEmpty() ? "there are none" : String.join(", ", clients.poolers())),
                    () -> Clients.revokePoolers(machine));
            plan.note("warning: poolers, monitoring and other clients with root.crt fail until they have new files");
        }
        off.forEach(name -> plan.note(
                "warning: " + name + " does not respond; it can return only with pgraft join and a new token"));
        members.with(member -> member.is(ServerState.COPYING))
                .forEach(member -> plan.note("warning: " + member.name()
                        + " must begin its copy again; if pgraft join runs there, repeat it"));
        final List<Generation> before = machine.credentials().read().accepted();
        if (plan.carryOut(out, confirmation, "Replace the credentials?")) {
            out.say("the members refuse the old credentials");
            out.field("left_out", off);
            // This command can have completed an interrupted rotation after a break-in.
            final CertifiedKey root = machine.credentials().read().used().root();
            clients.report(out, before.stream().anyMatch(old -> !old.root().equals(root)), machine.credentials());
        }
    }

    /** Without an answer of the leader, a server knows the members, but no sites. */
    private static Members withSites(Session session) {
        final Members members = Members.measured(session);
        if (members.hasFailover() && members.sites().isEmpty()) {
            throw Members.noLeader();
        }
        return members;
    }

    private static void checkMajority(Members members, List<String> off) {
        final List<MemberStatus> voters = members.with(MemberStatus::votes);
        final List<MemberStatus> missing = members.with(member -> member.votes() && off.contains(member.serverName()));
        if (2 * missing.size() >= voters.size() || missing.stream().anyMatch(MemberStatus::healthy)) {
            throw ToolException.notAccepted(
                    "the cluster needs " + String.join(", ", off)
                            + ", which cannot receive credentials from this member",
                    "Find the reason with SELECT * FROM pgraft_send_credentials().");
        }
    }

    /** A member that refuses the new credentials could never learn of the recovery. */
    private static void checkFenced(Members members, List<String> off) {
        final List<String> lost =
                members.names(member -> member.isFromBeforeRecovery() && off.contains(member.serverName()));
        if (!lost.isEmpty()) {
            throw ToolException.notAccepted(
                            "some members have not returned since the recovery: " + String.join(", ", lost),
                            "Let them return first. If they are lost for good, run pgraft remove.")
                    .withDetail("With new credentials, this cluster could no longer fence them.");
        }
    }

    /** A site that does not respond may have taken over. With other credentials, it could not fence this one. */
    private static void checkSites(Members members, List<String> off) {
        members.all().stream()
                .filter(member -> member.site() != null && !member.isAtActiveSite() && !member.isAtReadOnlySite())
                .collect(Collectors.groupingBy(MemberStatus::site))
                .forEach((site, there) -> {
                    final long silent = there.stream()
                            .filter(member -> off.contains(member.serverName()))
                            .count();
                    if (2 * silent >= there.size()) {
                        throw ToolException.notAccepted(
                                        "too few members of site " + site + " respond",
                                        "Restore the connection first. If they are lost for good, run pgraft remove.")
                                .withDetail("If that site has taken over, it could no longer fence this one.");
                    }
                });
    }

    private void rotate(List<String> off, Output out) throws IOException, InterruptedException {
        SharedCredentials shared = awaitAgreement(0, off);
        // An interrupted rotation is completed first. Its credentials can be old by now.
        final List<Generation> old = shared.accepted();
        while (shared.isRotating() || isOld(shared.used(), old)) {
            final SharedCredentials next =
                    shared.next(breakIn ? Generation.create() : shared.used().renew());
            if (!next.used().equals(shared.used())) {
                admit(next.used());
            }
            machine.credentials().propose(next);
            shared = awaitAgreement(next.step(), off);
            out.say("step " + shared.stage() + " of 3 is complete");
        }
        final Set<String> current =
                shared.accepted().stream().map(Generation::role).collect(Collectors.toSet());
        MemberRoles.revoke(machine, role -> !current.contains(role));
    }

    /** The result can also be that of another command, which has kept the root. */
    private boolean isOld(Generation used, List<Generation> old) {
        return old.stream().anyMatch(each -> breakIn ? each.root().equals(used.root()) : each.equals(used));
    }

    /** After a failover, the standbys need the role on the new primary. Commits may not wait for all of them. */
    private void admit(Generation generation) throws IOException, InterruptedException {
        final Primary primary = machine.primary();
        final String end = primary.ask(session -> {
            new MemberRoles(session).repair();
            return session.text("SELECT pg_current_wal_flush_lsn()");
        });
        primary.run(session -> {
            if (!session.is("SELECT true FROM pg_roles WHERE rolname = $1", generation.role())) {
                throw ToolException.failed("a failover has lost the new role", "Repeat the command.");
            }
            if (session.is(
                    "SELECT true FROM pg_stat_replication WHERE usename ~ '^pgraft_member_' IS NOT FALSE AND"
                            + " application_name ~ '^pgraft_' AND flush_lsn < $1",
                    end)) {
                throw ToolException.unknown(
                        "a standby has not received the new role yet",
                        "Repeat the command when all standbys have caught up.");
            }
        });
    }

    /** Waits until all members that take part use the credentials of this member, which have at least this step. */
    private SharedCredentials awaitAgreement(long step, List<String> off) throws IOException, InterruptedException {
        return Wait.value(Primary.PATIENCE, () -> {
                    send();
                    final SharedCredentials own = machine.credentials().read();
                    answers = answers.stream()
                            .filter(row -> !off.contains(row.text("member"))
                                    && (own.step() < step || !own.fingerprint().equals(row.text("fingerprint"))))
                            .toList();
                    final Optional<SharedCredentials> canceled = answers.stream()
                            .flatMap(row -> own.cancelIfRival(Objects.toString(row.text("fingerprint"), "")).stream())
                            .findAny();
                    if (canceled.isPresent()) {
                        machine.credentials().propose(canceled.get());
                    }
                    return Optional.of(own).filter(agreed -> answers.isEmpty());
                })
                .orElseThrow(() -> ToolException.unknown(
                                "not all members have taken the next step",
                                "The cluster continues to work. Remove the cause, and repeat the command.")
                        .withDetail(answers.stream()
                                .map(row -> row.text("member") + ": " + Objects.toString(row.text("error"), "it waits"))
                                .collect(Collectors.joining("; "))));
    }

    private List<Row> send() {
        try (Session session = Session.open(local)) {
            answers = session.rows("SELECT * FROM pgraft_send_credentials()");
        }
        if (answers.isEmpty()) {
            throw ToolException.notAccepted("this server does not know the members", "Run pgraft doctor.");
        }
        return answers;
    }
}
