package org.pgraft.tool.cluster;

import java.io.IOException;
import java.util.Locale;
import org.pgraft.tool.cli.ExitStatus;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Terminal;
import org.pgraft.tool.cli.ToolException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code pgraft watch}. */
@Command(
        header = "Repeat status until you interrupt it.",
        description = "It continues while no server responds. With --json, each round is one line.")
public final class WatchCommand extends ClusterCommand {
    private static final String CLEAR_SCREEN = "\033[H\033[2J";

    @Parameters(arity = "0..1", paramLabel = "SECONDS", defaultValue = "2", description = "The interval. Default: 2.")
    private double seconds;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        if (!Double.isFinite(seconds) || seconds < 0) {
            throw ToolException.usage("invalid number of seconds: " + seconds, "Specify a number such as 2 or 0.5.");
        }
        // Java ignores SIGPIPE.
        while (!System.out.checkError()) {
            if (!out.isJson() && Terminal.exists()) {
                System.out.print(CLEAR_SCREEN);
            }
            out.say(String.format(Locale.ROOT, "%1$tF %1$tT", System.currentTimeMillis()));
            out.field("command", "watch");
            try {
                StatusCommand.show(target, out);
                out.flush();
            } catch (ToolException e) {
                if (e.status() == ExitStatus.USAGE) {
                    throw e;
                }
                out.error(e);
            }
            Thread.sleep(Math.round(seconds * 1000));
        }
    }
}
