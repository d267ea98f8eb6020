package org.pgraft.tool.sandbox;

import java.io.IOException;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.Wait;
import org.pgraft.tool.machine.Programs;
import org.pgraft.tool.machine.Sandbox;
import org.pgraft.tool.machine.Sandbox.Node;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code pgraft sandbox certificates}. All members accept each other at every step. */
@Command(
        name = "certificates",
        header = "Renew the certificates of all members.",
        description = "It waits until the running servers use them. No server restarts.")
final class Renewal implements Action {
    @Mixin
    private SandboxOption option;

    @Option(names = "--authority", description = "Also replace the authority.")
    private boolean authority;

    @Override
    public void run(Output out) throws IOException, InterruptedException {
        final Sandbox sandbox = option.open();
        final NodeCertificates certificates = new NodeCertificates(sandbox);
        if (authority) {
            certificates.addAuthority();
        }
        // An interrupted command can also have added an authority.
        apply(sandbox, certificates::installAuthorities);
        apply(sandbox, certificates::installNew);
        if (authority) {
            certificates.forgetOldAuthorities();
            apply(sandbox, certificates::installAuthorities);
        }
        out.say("renewed the certificates of " + String.join(" ", Sandbox.names(sandbox.nodes())));
        out.field("renewed", Sandbox.names(sandbox.nodes()));
        out.field("authority", authority);
    }

    private static void apply(Sandbox sandbox, Nodes.Task change) throws IOException, InterruptedException {
        for (Node node : sandbox.nodes()) {
            change.run(node);
        }
        for (Node node : sandbox.running()) {
            Programs.run(
                            sandbox.installation().program("pg_ctl"),
                            "reload",
                            "--pgdata=" + node.server().data())
                    .orFail("could not reload " + node.name(), Nodes.seeLog(node));
            if (!Wait.until(Nodes.START_LIMIT, new TlsProbe(node)::usesItsFiles)) {
                throw ToolException.failed(node.name() + " does not use its new certificates", Nodes.seeLog(node));
            }
        }
    }
}
