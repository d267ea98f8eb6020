package org.pgraft.tool.monitoring;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.cluster.ClusterCommand;
import org.pgraft.tool.cluster.MemberStatus;
import org.pgraft.tool.cluster.TimeLimit;
import org.pgraft.tool.config.ClusterConfig;
import org.pgraft.tool.machine.Ports;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code pgraft monitoring on}. */
@Command(
        name = "on",
        header = "Turn on metrics, health checks and the status page, without a restart.",
        description = "This also applies to members that join later. The command reads the metrics of each running"
                + " member. Repeat it to see the address of the status page again.")
final class OnCommand extends ClusterCommand {
    private static final int FIRST_PORT = 9100;
    private static final int LAST_PORT = 9109;
    private static final Duration PATIENCE = Duration.ofSeconds(15);

    @Option(
            names = "--port",
            paramLabel = "PORT",
            description = "Default: 9100, or the next port that no other program on a member uses.")
    private Integer port;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final Endpoints endpoints;
        try (Session session = target.connect()) {
            final Endpoints present = Endpoints.read(session);
            requireSeparateMachines(present);
            if (running(present).isEmpty()) {
                throw ToolException.failed("this machine reaches no member", "Run this command on a member.");
            }
            endpoints = present.at(choosePort(present, out));
            ClusterConfig.update(
                    session,
                    TimeLimit.CHANGE,
                    out,
                    current -> Map.of(Endpoints.SETTING, Integer.toString(endpoints.port())));
        }
        final List<MemberStatus> running = running(endpoints);
        endpoints.members().stream()
                .filter(member -> !running.contains(member))
                .forEach(member -> out.say(member.name() + " does not respond; it opens the port when it returns"));
        check(endpoints, running);
        out.say("The status page, for any user with the password in "
                + endpoints.credentials().statusToken() + ":");
        running.forEach(member -> out.say("  https://" + endpoints.address(member) + "/status"));
        out.say("To print the configuration for Prometheus, run: pgraft monitoring prometheus");
        out.field("port", endpoints.port());
    }

    private static List<MemberStatus> running(Endpoints endpoints) {
        return endpoints.members().stream()
                .filter(member -> Ports.responds(member.host(), member.port()))
                .toList();
    }

    private static void requireSeparateMachines(Endpoints present) {
        if (present.members().stream().map(MemberStatus::host).distinct().count()
                < present.members().size()) {
            throw ToolException.failed(
                    "several members have the same address, so they cannot use the same port",
                    "On each member, set pgraft.metrics_enabled, and another pgraft.metrics_port.");
        }
    }

    private int choosePort(Endpoints present, Output out) {
        if (present.port() != 0 && (port == null || port == present.port())) {
            return present.port();
        }
        final List<MemberStatus> running = running(present);
        final int first = port == null ? FIRST_PORT : Ports.checked(port);
        final String users = users(running, first);
        for (int candidate = first; candidate <= (port == null ? LAST_PORT : first); candidate++) {
            if (candidate == first ? users.isEmpty() : users(running, candidate).isEmpty()) {
                if (candidate != first) {
                    out.say("another program, such as node_exporter, has port " + first + " on " + users
                            + "; using port " + candidate);
                }
                return candidate;
            }
        }
        throw ToolException.failed(
                "another program uses port " + first + " on " + users, "Choose another one with --port.");
    }

    private static String users(List<MemberStatus> members, int port) {
        return members.stream()
                .filter(member -> Ports.responds(member.host(), port))
                .map(MemberStatus::name)
                .collect(Collectors.joining(", "));
    }

    private static void check(Endpoints endpoints, List<MemberStatus> running) throws InterruptedException {
        final List<MemberStatus> open = new ArrayList<>(running);
        Wait.until(PATIENCE, () -> {
            open.removeIf(member -> endpoints.failure(member).isEmpty());
            return open.isEmpty();
        });
        final List<String> failures = new ArrayList<>();
        open.forEach(member ->
                endpoints.failure(member).ifPresent(reason -> failures.add(member.name() + ": " + reason + ".")));
        if (!failures.isEmpty()) {
            throw ToolException.failed(
                            "monitoring is on, but not all members can be read on port " + endpoints.port(),
                            "Open this port in the firewalls, and run pgraft doctor. A member with"
                                    + " pgraft.metrics_enabled uses only its own settings.")
                    .withDetail(String.join(" ", failures));
        }
    }
}
