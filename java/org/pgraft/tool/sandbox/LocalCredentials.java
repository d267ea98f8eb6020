package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.credentials.Roles;
import org.pgraft.shared.credentials.SharedCredentials;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.AccessRule;
import org.pgraft.shared.postgres.ConfFile;

/**
 * Gives servers on one machine the credentials, the TLS and the access rule of {@code pgraft init}. They need no token,
 * because the credentials of all of them are in one directory.
 */
final class LocalCredentials {
    private final Path directory;
    private final String clusterId;

    LocalCredentials(Path directory, String clusterId) {
        this.directory = directory;
        this.clusterId = clusterId;
    }

    /** Adds what a stopped server lacks. Only one process at a time may use the directory. */
    synchronized void setUp(Path data, String name, String host) throws IOException {
        final CredentialsDirectory own = create(name);
        if (Files.notExists(own.certificate())) {
            final Optional<SharedCredentials> existing = latest(directory);
            own.install(
                    existing.isPresent() ? existing.get() : SharedCredentials.of(clusterId, Generation.create()),
                    name,
                    host);
        }
        final Path access = data.resolve("pg_hba.conf");
        if (AccessRule.parse(read(access).lines().toList()).stream().noneMatch(Roles::isForMembers)) {
            write(access, Roles.ACCESS + "\n" + read(access));
        }
        final Path settings = data.resolve("postgresql.conf");
        if (!read(settings).contains("pgraft.credentials_dir")) {
            write(settings, read(settings) + "\n" + lines(own));
        }
    }

    /** Gives a stopped server the credentials of a secret, instead of those that it has. */
    void impose(Generation derived, String name, String host) throws IOException {
        final CredentialsDirectory own = create(name);
        final boolean hasRole =
                Files.exists(own.shared()) && own.read().used().role().equals(derived.role());
        write(own.imposed(), "");
        if (Files.notExists(own.certificate()) || !hasRole) {
            // The certificate is written last, so the next start completes an interrupted change.
            Files.deleteIfExists(own.certificate());
            own.install(SharedCredentials.of(clusterId, derived), name, host);
        }
    }

    private CredentialsDirectory create(String name) throws IOException {
        final Path own = directory.resolve(name + ".credentials");
        if (Files.notExists(own)) {
            DurableFile.createDirectory(own);
            DurableFile.sync(directory);
        }
        return new CredentialsDirectory(own);
    }

    /** The credentials of the members in a directory, some of which can have missed a rotation; empty for none. */
    static Optional<SharedCredentials> latest(Path directory) throws IOException {
        SharedCredentials latest = null;
        for (Path path : DurableFile.list(directory)) {
            final CredentialsDirectory other = new CredentialsDirectory(path);
            if (Files.exists(other.shared()) && (latest == null || other.read().replaces(latest))) {
                latest = other.read();
            }
        }
        return Optional.ofNullable(latest);
    }

    private static String lines(CredentialsDirectory own) {
        final Map<String, String> settings = own.settings();
        settings.put("pgraft.replication_options", own.replicationOptions());
        settings.put("ssl", "on");
        settings.put("ssl_cert_file", own.certificate().toString());
        settings.put("ssl_key_file", own.certificate().toString());
        return new String(ConfFile.lines(settings).getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
    }

    /** One character for each byte, because the files can have any encoding. */
    private static String read(Path file) throws IOException {
        return Files.readString(file, StandardCharsets.ISO_8859_1);
    }

    private static void write(Path file, String bytes) throws IOException {
        DurableFile.replace(file, bytes.getBytes(StandardCharsets.ISO_8859_1), "rw-------");
    }
}
