package org.pgraft.tool.cutover;

import static org.pgraft.tool.cutover.CutoverRun.option;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.DataLossOption;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.ClusterCommand;
import org.pgraft.tool.cluster.CutoverState;
import org.pgraft.tool.cluster.MemberStatus;
import org.pgraft.tool.cluster.Members;
import org.pgraft.tool.machine.RootHelper;
import org.pgraft.tool.machine.Sandbox;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.root.RenamingSteps;
import org.pgraft.tool.setup.DebianNames;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pgraft upgrade}. */
@Command(
        header = "Upgrade all servers to another major release of PostgreSQL (preview).",
        description = {
            "Install the new release, and pgraft for it, on all machines first. The command rehearses the"
                    + " upgrade, shows the expected pause, and asks. Clients of the pooler wait during the pause.",
            "If you interrupt the command after the confirmation, the servers continue. Repeat it on any"
                    + " machine to follow the upgrade that is in progress.",
            "On Debian and Ubuntu, run it as root on each machine. After the upgrade, it renames the server of"
                    + " that machine, such as 17/main to 18/main, and waits for the others."
        })
public final class UpgradeCommand extends ClusterCommand {
    private static final Map<String, String> PHASES = Map.of(
            "checking", "checking the members",
            "preparing", "rehearsing the upgrade",
            "flushing", "writing a checkpoint",
            "converting", "converting the catalog; clients wait",
            "starting", "the upgrade is committed; starting the new release",
            "finishing", "clients continue; updating extensions and statistics");

    @Parameters(arity = "0..1", paramLabel = "RELEASE", description = "The new major release, such as 18.")
    private Long release;

    @Option(names = "--check", description = "Only rehearse, and show the problems and the expected pause.")
    private boolean check;

    @Option(
            names = "--programs",
            paramLabel = "DIR",
            description = "Directory with the programs of the other release, on all machines. Default: the present"
                    + " one, with the other number in its path.")
    private Path programs;

    @Option(
            names = "--max-pause",
            paramLabel = "SECONDS",
            description = "Stay with the old release if the conversion takes longer. Default: 90.")
    private Integer maxPause;

    @Option(
            names = "--trust-functions",
            description = "Accept that pg_upgrade can run functions of other roles as a superuser.")
    private boolean trustFunctions;

    @Option(
            names = "--copy-sites",
            description = "Accept that a site which lags or does not respond copies all data again.")
    private boolean copySites;

    @Option(names = "--keep", paramLabel = "NAME", description = "Leave this standby on the old release.")
    private String keep;

    @Mixin
    private ArchiveOptions archive;

    @Option(names = "--cancel", description = "Cancel the upgrade or the rollback, unless it is committed.")
    private boolean cancel;

    @Option(
            names = "--finish",
            description = "Upgrade the standby that has kept the old release, and give up the rollback.")
    private boolean finish;

    @Option(names = "--rollback", description = "Return to this standby. All commits since the upgrade are lost.")
    private boolean rollback;

    @Mixin
    private Confirmation confirmation;

    @Mixin
    private DataLossOption loss;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        checkUsage();
        if (!check && target.isServerOfMachine()) {
            RootHelper.allow(RenamingSteps.class);
        }
        if (release != null && !check) {
            new DebianNames(release, out, confirmation).renameStopped(target);
        }
        try (Connection connection = new Connection(target)) {
            final CutoverRun run = new CutoverRun(connection, out, rollback ? Map.of() : PHASES);
            try {
                if (cancel) {
                    run.cancel("upgrade", "rollback");
                } else if (finish) {
                    finish(run, out);
                } else if (rollback) {
                    rollBack(run, out);
                } else {
                    upgrade(connection, run, out);
                }
            } catch (ToolException e) {
                if (!e.isTemporary()) {
                    simplifyArchive(connection);
                }
                throw e;
            }
            simplifyArchive(connection);
            final CutoverState last = run.state();
            final Long reached = finish ? connection.call(UpgradeCommand::releaseOfPrimary) : release;
            if (reached != null && !check && last.kept() == null) {
                renameServers(reached, connection, out);
            }
        }
        final Optional<Sandbox> sandbox = target.sandbox();
        if (sandbox.isPresent()) {
            Sandbox.open(sandbox.get().directory()).adoptRelease();
        }
    }

    private void renameServers(long reached, Connection connection, Output out)
            throws IOException, InterruptedException {
        List<String> names = connection.call(session -> DebianNames.remaining(session, List.of()));
        final Optional<Target> moved = new DebianNames(reached, out, confirmation).renameRunning(target);
        if (confirmation.isDryRun()) {
            return;
        }
        if (moved.isEmpty()) {
            out.field("not_renamed", names);
            if (!names.isEmpty()) {
                out.say("one step remains: to rename the servers, run pgraft upgrade " + reached + " as root on "
                        + String.join(", ", names));
            }
            return;
        }
        // The file with the passwords of the members has moved, too.
        try (Connection current = new Connection(moved.get())) {
            do {
                final List<String> before = names;
                names = current.call(session -> DebianNames.remaining(session, before));
                if (!names.isEmpty()) {
                    out.progress(
                            "waiting until root has run pgraft upgrade " + reached + " on " + String.join(", ", names));
                    TimeUnit.SECONDS.sleep(1);
                }
            } while (!names.isEmpty());
        }
    }

    private void checkUsage() {
        if (Collections.frequency(List.of(release != null, cancel, finish, rollback), true) != 1) {
            throw ToolException.usage(
                    "specify one of RELEASE, --cancel, --finish and --rollback", "An example is pgraft upgrade 18.");
        }
        if (release == null
                && (check || trustFunctions || copySites || maxPause != null || keep != null || archive.areGiven())) {
            throw ToolException.usage("these options need a release", "See pgraft upgrade --help.");
        }
        if ((cancel || finish) && (programs != null || confirmation.isDryRun())) {
            throw ToolException.usage("--cancel and --finish have no --programs and no --dry-run", "Leave it out.");
        }
    }

    private void upgrade(Connection connection, CutoverRun run, Output out) throws InterruptedException {
        final CutoverState last = run.state();
        out.field("release", release);
        out.field("upgraded", false);
        if (last.hasReached("starting") && release.equals(last.release())) {
            run.complete();
            report(out, !last.is("done"));
            return;
        }
        final String kept = keep == null
                ? null
                : connection.call(session -> Members.read(session).named(keep).serverName());
        if (!last.isInProgress()) {
            final long running = connection.call(UpgradeCommand::releaseOfPrimary);
            if (running == release && programs == null) {
                report(out, false);
                return;
            }
            // Otherwise the order is refused, and the standby needs its place in the archive.
            if (last.kept() == null) {
                archive.prepare(connection, running, release);
            }
        }
        run.prepare(
                "upgrade",
                options(kept),
                now -> release.equals(now.release()) && (kept == null || kept.equals(now.kept())));
        out.say("the rehearsal has succeeded; expected pause: "
                + Math.round(run.state().pauseMillis() / 1000.0) + " s");
        if (check) {
            run.discard();
        } else if (run.confirm(confirmation, changes(run.state().kept()), "Upgrade now?")) {
            run.complete();
            report(out, true);
        }
    }

    private static Long releaseOfPrimary(Session session) {
        return Members.withServers(session)
                .primary()
                .map(MemberStatus::release)
                .orElseThrow(() -> ToolException.failed("there is no primary", "See pgraft status."));
    }

    private List<String> options(String kept) {
        return Stream.of(
                        option("release", release),
                        option("programs", programs),
                        option("max_pause", maxPause),
                        option("trust_functions", trustFunctions ? "on" : null),
                        option("copy_sites", copySites ? "on" : null),
                        option("keep", kept))
                .flatMap(Optional::stream)
                .toList();
    }

    private List<String> changes(String kept) {
        return List.of(
                kept == null
                        ? "upgrade all servers to PostgreSQL " + release + "; afterwards, there is no way back"
                        : "upgrade all servers except " + kept + " to PostgreSQL " + release);
    }

    private void report(Output out, boolean upgraded) {
        out.say("the cluster " + (upgraded ? "now" : "already") + " runs PostgreSQL " + release);
        out.field("upgraded", upgraded);
    }

    private void finish(CutoverRun run, Output out) throws InterruptedException {
        final String kept = run.state().kept();
        out.field("finished", kept);
        if (kept == null) {
            out.say("no server keeps the old release");
            return;
        }
        confirmation.approve(
                out,
                List.of("upgrade " + kept + ", the only server with the data from before the upgrade"),
                "Afterwards, a rollback is impossible. Continue?");
        run.order(now -> now.kept() == null, "finish", List.of());
        out.changed(true);
        run.awaitMembers();
        out.say("the upgrade is finished");
    }

    private void rollBack(CutoverRun run, Output out) throws InterruptedException {
        if (!(run.state().kind().equals("rollback") && run.state().hasReached("starting"))) {
            run.prepare("rollback", options(null), any -> true);
        }
        final String source = run.state().source();
        if (run.confirm(
                loss.guard(confirmation),
                List.of("make " + source + " the primary, with the data from before the upgrade"),
                "Lose all later commits?")) {
            run.complete();
            out.say("the cluster has returned to the data from before the upgrade");
            out.field("source", source);
        }
    }

    /** The commands work as they are, so this must not hide the result. */
    private static void simplifyArchive(Connection connection) throws InterruptedException {
        try {
            ArchiveOptions.simplify(connection);
        } catch (ToolException e) {
            Output.warn("archive_command may still have the commands for both releases: " + e.getMessage());
        }
    }
}
