package org.pgraft.tool.cluster;

import java.io.IOException;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code pgraft reinit}. */
@Command(
        header = "Replace the data of a standby by a new copy of the primary.",
        description =
                "It waits until the standby streams, which can take hours. If you interrupt it, the copy continues.")
public final class ReinitCommand implements Action {
    @Mixin
    private Target target;

    @Mixin
    private TimeLimit limit;

    @Parameters(paramLabel = "NAME", description = "The standby.")
    private String name;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final Members.Member member;
        try (Session session = target.connect()) {
            member = Members.read(session).named(name);
            session.rows("SELECT pgraft_reinit($1)", member.serverName(session));
        }
        out.say(member.name() + " gets a new copy of the primary; if you interrupt this command, the copy continues");
        Progress.through(target.sessions(), out).awaitStreaming(member.name(), limit.or(Progress.COPY_LIMIT));
        out.field("copied", member.name());
    }
}
