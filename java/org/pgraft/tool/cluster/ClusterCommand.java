package org.pgraft.tool.cluster;

import org.pgraft.tool.cli.Action;
import org.pgraft.tool.machine.Target;
import picocli.CommandLine.Mixin;

/** A command with the options that select a cluster. */
public abstract class ClusterCommand implements Action {
    @Mixin
    protected Target target;

    /** One that also has the option {@code --timeout}. */
    public abstract static class Timed extends ClusterCommand {
        @Mixin
        protected TimeLimit limit;
    }
}
