package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.machine.PathTrust;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Runs {@link LocalCredentials} for {@code packaging/container/entrypoint}. It is not meant for operators. */
@Command(hidden = true, header = "Give the server of a container its credentials.")
public final class ContainerSetupCommand implements Action {
    @Parameters(index = "0")
    private Path data;

    @Parameters(index = "1")
    private Path volume;

    @Parameters(index = "2")
    private String name;

    @Parameters(index = "3")
    private String host;

    @Parameters(index = "4")
    private String clusterId;

    @Mixin
    private ContainerSecret secret;

    @Override
    public void run(Output out) throws IOException {
        PathTrust.userOf(data.resolve("postgresql.conf")).become();
        final LocalCredentials credentials = new LocalCredentials(volume, clusterId);
        final Optional<Generation> derived = secret.read();
        if (derived.isPresent()) {
            credentials.impose(derived.get(), name, host);
        }
        credentials.setUp(data, name, host);
    }
}
