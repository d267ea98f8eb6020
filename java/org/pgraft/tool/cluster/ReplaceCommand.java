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

/** {@code pgraft replace}. */
@Command(
        header = "Replace a member with a server that was configured by settings.",
        description = "Start the new server first. With the member's own ID, this restores a member that has lost its"
                + " pgraft directory. In a cluster that pgraft init has created, use pgraft join"
                + " --replace instead.")
public final class ReplaceCommand implements Action {
    @Mixin
    private Target target;

    @Mixin
    private TimeLimit limit;

    @Parameters(index = "0", paramLabel = "NAME", description = "The old member, which can be down.")
    private String name;

    @Parameters(index = "1", paramLabel = "ID", description = NewMember.ID)
    private int id;

    @Parameters(index = "2", paramLabel = "ADDRESS", description = NewMember.ADDRESS)
    private String address;

    @Parameters(index = "3", arity = "0..1", paramLabel = "PORT", defaultValue = "7001", description = NewMember.PORT)
    private int port;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final NewMember member = new NewMember(id, address, port);
        try (Session session = target.connect()) {
            final Members members = Members.read(session.limit(limit.or(TimeLimit.CHANGE)));
            final Optional<Members.Member> old = members.find(name);
            // An interrupted call can have removed the old member. With its own id, that is the first step.
            final boolean restores = old.map(found -> found.id() == id).orElse(name.matches("n?" + id));
            if (old.isEmpty() && !restores && members.all().stream().anyMatch(found -> found.id() == id)) {
                member.add(session);
                out.say(member.name(session) + " is already a member, and " + name + " is not");
            } else {
                member.replace(session, restores ? id : members.named(name).id());
                out.say(
                        restores
                                ? "restored " + member.name(session) + " with its new pgraft directory"
                                : "replaced " + members.named(name).name() + " with " + member.name(session));
            }
            out.field("replaced", old.map(Members.Member::name).orElse(name));
            out.field("by", member.name(session));
        }
    }
}
