package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.pgraft.credentials.Certificates;
import org.pgraft.credentials.CertifiedKey;
import org.pgraft.tool.machine.Sandbox;
import org.pgraft.tool.machine.Sandbox.Node;

/** The directory {@code certificates} of a sandbox has the authority. Each data directory has the files of its node. */
final class NodeCertificates {
    static final String CERTIFICATE = "pgraft.crt";
    static final String KEY = "pgraft.key";
    static final String AUTHORITIES = "pgraft-ca.crt";
    static final List<String> SETTINGS = List.of(
            "pgraft.tls_enabled=on",
            "pgraft.tls_cert_file=" + CERTIFICATE,
            "pgraft.tls_key_file=" + KEY,
            "pgraft.tls_ca_file=" + AUTHORITIES);

    private final Path directory;

    NodeCertificates(Sandbox sandbox) {
        directory = sandbox.directory().resolve("certificates");
    }

    boolean exist() {
        return Files.isDirectory(directory);
    }

    /** Creates the authority that signs from now on. Older ones remain trusted. */
    void addAuthority() throws IOException {
        final String older = exist() ? read("ca.crt") : "";
        final CertifiedKey authority = Certificates.authority(Duration.ofDays(3650));
        Files.createDirectories(directory);
        Nodes.write(directory.resolve("ca.crt"), authority.certificate() + older);
        Nodes.write(directory.resolve("ca.key"), authority.key());
        Nodes.write(directory.resolve("authority.crt"), authority.certificate());
    }

    void forgetOldAuthorities() throws IOException {
        Nodes.write(directory.resolve("ca.crt"), read("authority.crt"));
    }

    void installAuthorities(Node node) throws IOException {
        Nodes.write(node.server().data().resolve(AUTHORITIES), read("ca.crt"));
    }

    void installNew(Node node) throws IOException {
        final CertifiedKey member = Certificates.member(
                new CertifiedKey(read("authority.crt"), read("ca.key")),
                node.name(),
                List.of(Nodes.HOST),
                Duration.ofDays(365));
        Nodes.write(node.server().data().resolve(KEY), member.key());
        Nodes.write(node.server().data().resolve(CERTIFICATE), member.certificate());
    }

    private String read(String name) throws IOException {
        return Files.readString(directory.resolve(name));
    }
}
