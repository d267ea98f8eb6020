package org.pgraft.tool.doctor;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.pgraft.shared.health.Finding;
import org.pgraft.tool.cli.ExitStatus;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cluster.ClusterCommand;
import org.pgraft.tool.machine.Ports;
import org.pgraft.tool.machine.Sandbox;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;

/** The command {@code doctor}. */
@Command(
        header = "Find problems on all members, and show what to do.",
        description = {
            "Shows why there is no primary or a standby does not follow it, and what a server lacks to take"
                    + " over. Each server checks itself with pgraft_doctor(). The command also compares their"
                    + " settings, libraries and poolers.",
            "It finds the other members itself. If a member needs another login or address, give one --dsn for each.",
            "The exit status is 1 if a problem was found. Notes do not change it; they show the members that"
                    + " were not checked, and the settings that pgraft overrides."
        })
public final class DoctorCommand extends ClusterCommand {
    private final List<Finding> findings = new ArrayList<>();

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final Doctor doctor = new Doctor(
                Queries::inNewSession,
                new Jobs(running ->
                        out.transientLine(running.isEmpty() ? "" : "checking " + String.join(", ", running))));
        final Optional<Sandbox> sandbox = target.sandbox();
        doctor.connect(sandbox.isPresent() ? running(sandbox.get()) : given());
        doctor.awaitLeader(doctor.electionTime());
        if (sandbox.isPresent()) {
            doctor.check().stream().map(DoctorCommand::inSandbox).forEach(findings::add);
        } else {
            doctor.discover(this::memberLogin, target.isRemote());
            findings.addAll(doctor.check());
        }
        final List<Finding> problems =
                findings.stream().filter(finding -> !finding.isNote()).toList();
        final List<String> notes =
                findings.stream().filter(Finding::isNote).map(Finding::problem).toList();
        out.field("checked", doctor.checked());
        out.field("findings", problems);
        out.field("notes", notes);
        if (problems.isEmpty()) {
            out.say("no problems found on " + String.join(" ", doctor.checked()));
        }
        for (Finding problem : problems) {
            out.say(problem.problem());
            out.say("  " + problem.hint());
        }
        notes.forEach(note -> out.say("note: " + note));
    }

    @Override
    public ExitStatus status() {
        return findings.stream().allMatch(Finding::isNote) ? ExitStatus.SUCCESS : ExitStatus.FAILED;
    }

    private Map<String, Endpoint> given() throws IOException, InterruptedException {
        final List<Endpoint> endpoints = target.endpoints();
        final String place = target.isRemote() ? "the server of --dsn" : "the server of this machine";
        final Map<String, Endpoint> given = new LinkedHashMap<>();
        for (Endpoint endpoint : endpoints) {
            given.put(endpoints.size() == 1 ? place : place + " number " + (given.size() + 1), endpoint);
        }
        return given;
    }

    private Endpoint memberLogin(Endpoint source) {
        try (Session session = Session.open(source)) {
            return target.memberLogin(session);
        }
    }

    /** Reports the nodes that do not run, and returns the others. */
    private Map<String, Endpoint> running(Sandbox sandbox) {
        final Map<String, Endpoint> running = new LinkedHashMap<>();
        for (Sandbox.Node node : sandbox.nodes()) {
            final String name = node.name();
            if (!node.isRunning()) {
                findings.add(Finding.on(
                        "servers",
                        name,
                        "the server is not running",
                        "Start it with pgraft sandbox start " + name
                                + ". If it does not start, see pgraft sandbox logs " + name + "."));
                continue;
            }
            running.put(name, node.endpoint());
            if (!Ports.responds("127.0.0.1", node.peerPort())) {
                findings.add(inSandbox(Finding.on(
                        "peer_ports", name, "the peer port " + node.peerPort() + " is closed", Finding.SEE_LOG)));
            }
        }
        return running;
    }

    private static Finding inSandbox(Finding found) {
        return found.isNote() || found.member() == null
                ? found
                : new Finding(
                        found.code(),
                        found.member(),
                        found.problem(),
                        found.hint().replace("See the server log", "See pgraft sandbox logs " + found.member()),
                        found.subjects());
    }
}
