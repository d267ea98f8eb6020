package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.credentials.SharedCredentials;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Gives {@code packaging/container/pooler} a login for the setup. It is not meant for operators. */
@Command(hidden = true, header = "Print the role and the password of the members of a container.")
public final class ContainerLoginCommand implements Action {
    @Parameters(index = "0")
    private Path volume;

    @Mixin
    private ContainerSecret secret;

    @Override
    public void run(Output out) throws IOException {
        final Optional<Generation> derived = secret.read();
        final Generation used = derived.isPresent() ? derived.get() : stored();
        out.say(used.role() + " " + used.password());
    }

    private Generation stored() throws IOException {
        return LocalCredentials.latest(volume)
                .map(SharedCredentials::used)
                .orElseThrow(() -> ToolException.failed(
                        "there are no credentials in " + volume, "Start a member with this volume."));
    }
}
