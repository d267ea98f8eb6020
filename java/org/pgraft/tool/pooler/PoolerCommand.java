package org.pgraft.tool.pooler;

import picocli.CommandLine.Command;

/** The group of commands {@code pgraft pooler}. */
@Command(
        name = "pooler",
        header = "Set up and run PgBouncer for a cluster.",
        description = {
            "The pooler gives applications one address for the primary, and another one for reads from"
                    + " standbys. It runs PgBouncer with transaction pooling, and an agent that follows the"
                    + " primary. During a switchover or a failover, new transactions wait.",
            "Clients log in with their role and its SCRAM password. Superusers and replication roles must"
                    + " connect to the servers directly."
        },
        subcommands = {SetupCommand.class, RunCommand.class, ReloadCommand.class})
public final class PoolerCommand {}
