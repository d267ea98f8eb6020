package org.pgraft.tool.sandbox;

import picocli.CommandLine.Command;

/** {@code pgraft sandbox}. */
@Command(
        header = "Run a cluster on this machine, for tests and development (preview).",
        description = {
            "A sandbox is one directory. It contains cluster.conf, the sockets in run, and for each node a data"
                    + " directory (n1), a pgraft directory (n1.pgraft), credentials (n1.credentials)"
                    + " and a server log (n1.log). The file"
                    + " password is for TCP connections of the user postgres.",
            "A NODE is a name (n2) or an id (2), or with failover the word primary. Commands such as status, remove and"
                    + " switchover also accept --dir."
        },
        subcommands = {
            NewSandbox.class,
            Lifecycle.Start.class,
            Lifecycle.Stop.class,
            Lifecycle.Restart.class,
            Lifecycle.Kill.class,
            Inspection.Status.class,
            Inspection.Psql.class,
            Inspection.Logs.class,
            DestroyCommand.class
        })
public final class SandboxCommand {
    private SandboxCommand() {}
}
