package org.pgraft.tool.cli;

import java.util.List;
import picocli.CommandLine.Option;

/** The options of commands that change a machine. */
public final class Confirmation {
    @Option(names = "--dry-run", description = "Show the changes, but do not make them.")
    private boolean dryRun;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask before making the changes.")
    private boolean yes;

    public boolean isDryRun() {
        return dryRun;
    }

    /**
     * Shows the changes, and asks whether to make them.
     *
     * @return false in a dry run
     * @throws ToolException if the user does not agree
     */
    public boolean approve(Output out, List<String> changes, String question) {
        changes.forEach(out::say);
        out.field("changes", changes);
        out.field("dry_run", dryRun);
        if (dryRun) {
            out.say("dry run; nothing was changed");
            return false;
        }
        if (yes || changes.isEmpty()) {
            return true;
        }
        if (out.isJson()) {
            throw ToolException.usage("this command needs a confirmation", "With --json, use --yes or --dry-run.");
        }
        if (!Terminal.confirm(question, "--yes")) {
            throw ToolException.failed(
                    "canceled; the changes above were not made", "To confirm, answer y or use --yes.");
        }
        return true;
    }
}
