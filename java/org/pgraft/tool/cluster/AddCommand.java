package org.pgraft.tool.cluster;

import java.io.IOException;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code pgraft add}. */
@Command(
        header = "Add a server that was configured by settings.",
        description = "Start the new server first. In a cluster that pgraft init has created, use pgraft join instead.")
public final class AddCommand implements Action {
    @Mixin
    private Target target;

    @Mixin
    private TimeLimit limit;

    @Parameters(index = "0", paramLabel = "ID", description = NewMember.ID)
    private int id;

    @Parameters(index = "1", paramLabel = "ADDRESS", description = NewMember.ADDRESS)
    private String address;

    @Parameters(index = "2", arity = "0..1", paramLabel = "PORT", defaultValue = "7001", description = NewMember.PORT)
    private int port;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final NewMember member = new NewMember(id, address, port);
        try (Session session = target.connect()) {
            member.add(session.limit(limit.or(TimeLimit.CHANGE)));
            final String name = member.name(session);
            out.say("added " + name);
            out.field("added", name);
        }
    }
}
