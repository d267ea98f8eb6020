package org.pgraft.tool.cli;

import java.io.IOException;

/** A command. picocli sets its fields from the command line; their annotations also define the help. */
public interface Action {
    /** @throws ToolException for all errors that are expected */
    void run(Output out) throws IOException, InterruptedException;

    /** The exit status after {@link #run} has returned. */
    default ExitStatus status() {
        return ExitStatus.SUCCESS;
    }
}
