package org.pgraft.tool.setup;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.pgraft.harness.Command;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Plan;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine;

/** Runs the part of {@code pgraft init} that reads all databases, also on servers that the command would refuse. */
public final class UnloggedTables {
    private UnloggedTables() {}

    /** Returns the warning as a user sees it. */
    public static String warning(TestNode node) {
        return Command.run(List.of(
                        Path.of(System.getProperty("java.home"), "bin/java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        UnloggedTables.class.getName(),
                        Tool.through(node).options().get(1)))
                .orFail("the search for unlogged tables")
                .text();
    }

    public static void main(String[] arguments) throws IOException, InterruptedException {
        Plan plan = new Plan();
        try (Session session = Session.open(Endpoint.parse(arguments[0]))) {
            Databases.warnOfUnloggedTables(session, plan);
        }
        plan.carryOut(new Output(false), CommandLine.populateCommand(new Confirmation(), "--dry-run"), "");
    }
}
