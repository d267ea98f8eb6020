package org.pgraft.tool.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.DebianCluster;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Plan;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.Members;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.LocalServer;
import org.pgraft.tool.machine.NodeFiles;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.root.RenamingSteps;
import org.pgraft.tool.sql.Session;

/** The last part of an upgrade on Debian: root renames the server of each machine, such as 17/main to 18/main. */
public record DebianNames(long release, Output out, Confirmation confirmation) {
    private static final String UNUSED = "manual # set by pgraft upgrade, which has found no data in this server\n";

    /** Renames a server that an operator or an interrupted command has stopped. This needs no connection. */
    public void renameStopped(Target target) throws IOException, InterruptedException {
        if (!Account.startedByRoot() || !target.isServerOfMachine()) {
            return;
        }
        if (Files.exists(RenamingSteps.JOURNAL)) {
            resume();
        }
        target.becomeUser();
        for (LocalServer server : LocalServer.ofDebian()) {
            final Optional<DebianCluster> name = outdatedName(server);
            // While the server exchanges its files, the file is a link.
            if (name.isPresent()
                    && server.becomeOwner().postmaster().isEmpty()
                    && !Files.isSymbolicLink(server.data().resolve("PG_VERSION"))) {
                rename(Renaming.of(name.get(), (int) release, server.data()));
            }
        }
    }

    private Optional<DebianCluster> outdatedName(LocalServer server) throws IOException {
        final boolean upgraded = server.release().equals(Optional.of(Long.toString(release)));
        return DebianCluster.withConfig(server.config())
                .filter(name -> upgraded && name.release() != release && Files.exists(name.launcher()));
    }

    /**
     * Renames the server of this machine if root runs the command. Returns its new place.
     *
     * @param target the cluster, which runs the release, and keeps no standby on another one
     */
    public Optional<Target> renameRunning(Target target) throws IOException, InterruptedException {
        if (Account.startedByRoot() && !target.isRemote() && target.sandbox().isEmpty()) {
            for (LocalServer server : LocalServer.ofDebian()) {
                final Optional<DebianCluster> name = outdatedName(server);
                if (name.isPresent() && target.selects(server)) {
                    final Renaming renaming = Renaming.of(
                            name.get(), (int) release, server.becomeOwner().data());
                    rename(renaming);
                    return Optional.of(Target.at(renaming.after().data()));
                }
            }
        }
        return Optional.empty();
    }

    private void rename(Renaming renaming) throws IOException, InterruptedException {
        final RenamingTurn turn = new RenamingTurn(out);
        final Plan plan = new Plan();
        freeName(renaming.to(), plan);
        plan.add(
                "rename the server of this machine from " + renaming.from() + " to " + renaming.to()
                        + ", with a restart",
                () -> {
                    renaming.check();
                    if (renaming.before().postmaster().isPresent()) {
                        turn.take(renaming.before());
                    }
                    renaming.askRoot(RenamingSteps.BEGIN, renaming.data());
                    complete(renaming, turn);
                });
        renaming.describe(plan);
        plan.carryOut(out, confirmation, "Rename it now?");
    }

    /** The package of the new release can have created a server. It is only renamed, although it is empty. */
    private static void freeName(DebianCluster name, Plan plan) throws IOException, InterruptedException {
        for (LocalServer other : LocalServer.ofDebian()) {
            if (!other.config().equals(name.config())) {
                continue;
            }
            final Path start = name.config().resolve("start.conf");
            final DebianCluster unused = new DebianCluster(name.release(), name.name() + "_unused");
            final String hint = "Give it another name with pg_renamecluster, and repeat the command.";
            if (!Account.ownerOf(other.config()).equals(Account.current())
                    || !(other.postmaster().isPresent()
                            ? isEmpty(other)
                            : Files.exists(start) && Files.readString(start).equals(UNUSED))) {
                throw ToolException.failed("another server has the name " + name + ", and may contain data", hint);
            }
            plan.add("stop the empty server " + name + ", and rename it to " + unused, () -> {
                DurableFile.replace(start, UNUSED, "rw-r--r--");
                Service.of(other).stop();
                Programs.run("pg_renamecluster", name.release(), name.name(), unused.name())
                        .orFail("could not rename " + name, hint);
            });
        }
    }

    /** The witness of another cluster is empty, too. */
    private static boolean isEmpty(LocalServer server) throws IOException, InterruptedException {
        try (Session session = Session.open(server.endpoint())) {
            return !session.text("SHOW shared_preload_libraries").contains("pgraft")
                    && Databases.userObject(session).isEmpty();
        }
    }

    private void resume() throws IOException, InterruptedException {
        final String journal = Files.readString(RenamingSteps.JOURNAL);
        Account.named(journal.substring(0, journal.indexOf('\n'))).orElseThrow().become();
        final Renaming renaming = Renaming.fromJournal(journal);
        // If nothing has moved yet, the command begins again, with its checks.
        if (Files.notExists(renaming.from().config()) || Files.notExists(renaming.data())) {
            final Plan plan = new Plan();
            plan.add(
                    "finish renaming " + renaming.from() + " to " + renaming.to(),
                    () -> complete(renaming, new RenamingTurn(out)));
            plan.carryOut(out, confirmation, "Continue?");
        }
    }

    private void complete(Renaming renaming, RenamingTurn turn) throws IOException, InterruptedException {
        final LocalServer server = renaming.after();
        if (Files.exists(renaming.from().config())) {
            Service.of(renaming.before()).stop();
        }
        renaming.apply();
        final Service service = Service.of(server);
        try {
            service.start();
        } catch (ToolException e) {
            throw e.withHint("Find the reason in " + service.logName() + ", and repeat the command.");
        }
        renaming.askRoot(RenamingSteps.END, renaming.data());
        out.say("this server is now " + renaming.to() + "; adapt your own scripts that name " + renaming.from() + " or "
                + renaming.from().instance());
        if (new NodeFiles(server.data(), server.pgraftDirectory()).hasMemberData()) {
            turn.end(server);
        }
    }

    /**
     * Returns the members that are not renamed yet.
     *
     * @param before the last result. These members remain while they restart
     */
    public static List<String> remaining(Session session, List<String> before) {
        return Members.measured(session)
                .names(member -> member.isMisnamed() || (before.contains(member.name()) && !member.isReady()));
    }
}
