package org.pgraft.tool.cutover;

import static org.pgraft.tool.cutover.CutoverRun.option;

import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.DataLossOption;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.ClusterCommand;
import org.pgraft.tool.cluster.CutoverState;
import org.pgraft.tool.cluster.Members;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code pgraft restore}. */
@Command(
        header = "Restore the database to a point in time, from a backup and archived WAL (preview).",
        description = {
            "One server recovers the backup while clients work. The command then shows what will be lost, and"
                    + " asks. All servers keep their old files. Keys, members and the configuration stay as"
                    + " they are; for keys, see pgraft snapshot.",
            "If you interrupt the command, the servers continue. Run it without a target to follow the restore"
                    + " that is in progress."
        })
public final class RestoreCommand extends ClusterCommand {
    private static final String KIND = "restore";
    private static final Map<String, String> PHASES = Map.of(
            "preparing", "recovering the backup; clients continue",
            "converting", "stopping the primary",
            "starting", "the restore is committed; starting the restored server");

    @Option(
            names = "--time",
            paramLabel = "TIME",
            description = "Keep the commits up to this time, such as '2026-12-20 12:00:00+00'.")
    private String time;

    @Option(names = "--lsn", paramLabel = "LSN", description = "Keep the WAL up to this position.")
    private String lsn;

    @Option(names = "--name", paramLabel = "POINT", description = "Stop at this point of pg_create_restore_point().")
    private String name;

    @Option(names = "--latest", description = "Keep all WAL in the archive.")
    private boolean latest;

    @Option(
            names = "--backup",
            paramLabel = "PLACE",
            description = "Absolute path of a base backup or of a directory with several, pgbackrest, or"
                    + " pgbackrest:LABEL. Default: pgraft.base_backup.")
    private String backup;

    @Option(
            names = "--timeline",
            paramLabel = "NUMBER",
            description =
                    "Follow this timeline. Default: the one that the cluster had at --time, or else its present one.")
    private Long timeline;

    @Option(
            names = "--tablespace-mapping",
            paramLabel = "OLD=NEW",
            description = "Directory for a tablespace that the server no longer has. Can be repeated.")
    private List<String> tablespaces;

    @Option(
            names = "--server",
            paramLabel = "NAME",
            description = "The member that recovers the backup, and becomes the primary. Default: the last primary,"
                    + " unless it lacks a locale or a library.")
    private String server;

    @Option(
            names = "--accept-incomplete",
            description = "Continue although --latest cannot replay all WAL, or a restored database is unusable.")
    private boolean acceptIncomplete;

    @Option(
            names = "--allow-workers",
            description = "Let extensions such as pg_cron run the jobs in the backup of another cluster.")
    private boolean allowWorkers;

    @Option(
            names = "--check",
            description = "Only recover and examine the backup as a trial, and show what would be lost.")
    private boolean check;

    @Option(names = "--cancel", description = "Cancel the restore, unless it is committed.")
    private boolean cancel;

    @Mixin
    private Confirmation confirmation;

    @Mixin
    private DataLossOption loss;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final int targets = Collections.frequency(List.of(time != null, lsn != null, name != null, latest), true);
        if (cancel && (targets > 0 || check || confirmation.isDryRun())) {
            throw ToolException.usage("--cancel has no other options", "Leave them out.");
        }
        if (targets > 1 || (targets == 0 && !options(server).isEmpty())) {
            throw needsTarget();
        }
        if (targets > 0 && !check) {
            loss.guard(confirmation).checkLoss(out);
        }
        try (Connection connection = new Connection(target)) {
            final CutoverRun run = new CutoverRun(connection, out, PHASES);
            if (cancel) {
                run.cancel(KIND);
                return;
            }
            if (targets == 0) {
                follow(run);
            } else {
                order(run, connection);
            }
            complete(run, out);
        }
    }

    private static ToolException needsTarget() {
        return ToolException.usage(
                "specify one of --time, --lsn, --name and --latest",
                "An example is pgraft restore --time '2026-12-20 12:00:00+00'.");
    }

    private static void follow(CutoverRun run) throws InterruptedException {
        final CutoverState last = run.state();
        if (!last.kind().equals(KIND) || !(last.isInProgress() || last.waitingFor() != null)) {
            throw needsTarget();
        }
        if (last.isOpen()) {
            run.prepare(KIND, List.of(), any -> true);
        }
    }

    /** A restore that is in progress can have another target, so this command must not confirm it. */
    private void order(CutoverRun run, Connection connection) throws InterruptedException {
        if (run.state().isOpen() && run.state().kind().equals(KIND)) {
            throw ToolException.failed(
                    "another restore is in progress", "Follow it with pgraft restore, or run pgraft restore --cancel.");
        }
        final String source = server == null
                ? null
                : connection.call(session -> Members.read(session).named(server).serverName());
        run.prepare(KIND, options(source), any -> run.hasOrdered());
    }

    private void complete(CutoverRun run, Output out) throws InterruptedException {
        final String source = run.state().source();
        out.field("source", source);
        out.field("restored", false);
        if (check) {
            run.discard();
            out.say("the backup can be restored" + reservation());
        } else if (run.confirm(
                loss.guard(confirmation),
                List.of("replace the data of all servers, and make " + source + " the primary"),
                "Lose these changes?")) {
            run.complete();
            out.say("the database is restored" + reservation());
            out.field("restored", true);
        }
    }

    private String reservation() {
        return acceptIncomplete ? ", except for what the warnings name" : "";
    }

    private List<String> options(String source) {
        return Stream.of(
                        option("time", time),
                        option("lsn", lsn),
                        option("name", name),
                        option("backup", backup),
                        option("timeline", timeline),
                        option("tablespace_mapping", tablespaces == null ? null : String.join(",", tablespaces)),
                        option("accept_incomplete", acceptIncomplete ? "on" : null),
                        option("allow_workers", allowWorkers ? "on" : null),
                        option("check", check ? "on" : null),
                        option("server", source))
                .flatMap(Optional::stream)
                .toList();
    }
}
