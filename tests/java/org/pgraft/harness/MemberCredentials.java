package org.pgraft.harness;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.credentials.Roles;
import org.pgraft.shared.credentials.SharedCredentials;
import org.pgraft.shared.os.DurableFile;

/**
 * Gives servers the TLS, the credentials and the access rule of {@code pgraft init}, without the time that the commands
 * take. The first primary creates the role of the members by itself.
 *
 * <p>The clients of the tests need no password. Members cannot use their rule, because they require channel binding.
 */
record MemberCredentials(SharedCredentials shared) {
    /** The default of {@code pgraft.cluster_id}. */
    private static final String CLUSTER_ID = "pgraft";

    /** The arguments are the directory, and then the name and the content of each file. */
    private static final String WRITE = """
        umask 077
        mkdir -p "$0"
        while [ $# -gt 0 ]; do
          printf %s "$2" >"$0/$1"
          shift 2
        done
        """;

    static MemberCredentials create() throws IOException {
        return new MemberCredentials(SharedCredentials.of(CLUSTER_ID, Generation.create()));
    }

    /** Configures a server whose data directory is new. */
    void install(TestNode node) {
        write(node, node.host().address());
        node.host()
                .run("sed", "-i", "1i " + Roles.ACCESS, node.data() + "/pg_hba.conf")
                .orFail("sed");
        CredentialsDirectory directory = new CredentialsDirectory(Path.of(Machines.credentials(node)));
        node.unset("pgraft.allow_insecure");
        directory.settings().forEach(node::set);
        node.set("pgraft.replication_options", directory.replicationOptions());
        node.set("ssl", "on");
        node.set("ssl_cert_file", directory.certificate().toString());
        node.set("ssl_key_file", directory.certificate().toString());
    }

    /** Writes the files of a stopped server, with a certificate for this address or host name. */
    void write(TestNode node, String host) {
        List<String> command = new ArrayList<>(List.of("sh", "-ec", WRITE, Machines.credentials(node)));
        try {
            // The node can be in a container.
            CredentialsDirectory draft = new CredentialsDirectory(Files.createTempDirectory("pgraft-credentials"));
            draft.install(shared, node.name(), host);
            for (Path file : DurableFile.list(draft.path())) {
                command.addAll(List.of(file.getFileName().toString(), Files.readString(file)));
                Files.delete(file);
            }
            Files.delete(draft.path());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        node.host().run(command.toArray(String[]::new)).orFail("writing the credentials");
    }
}
