package org.pgraft.tool.cluster;

import java.io.IOException;
import java.util.Optional;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code pgraft remove}. */
@Command(
        header = "Remove a member from the cluster.",
        description = "Its server can be down. To remove the primary, run pgraft switchover first. If there is no"
                + " such member, the command succeeds without a change.")
public final class RemoveCommand implements Action {
    @Mixin
    private Target target;

    @Mixin
    private TimeLimit limit;

    @Parameters(paramLabel = "NAME", description = "The member.")
    private String name;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        try (Session session = target.connect()) {
            final Members members = Members.current(session.limit(limit.or(TimeLimit.CHANGE)));
            final Optional<Members.Member> member = members.find(Members.resolve(target, name));
            out.field("removed", member.map(Members.Member::name).orElse(null));
            if (member.isEmpty()) {
                out.say(name + " is not a member, so nothing was changed; the members are " + members.names());
                return;
            }
            session.rows("SELECT pgraft_remove_node($1::integer)", member.get().id());
            out.say("removed " + member.get().name()
                    + (target.sandbox().isPresent()
                            ? "; stop its server with pgraft sandbox remove"
                            : "; if its machine still exists, run pgraft leave there"));
        }
    }
}
