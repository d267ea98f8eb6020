package org.pgraft.tool.sandbox;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import org.pgraft.tool.certificates.AuthorityDirectory;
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

    private final AuthorityDirectory authority;

    NodeCertificates(Sandbox sandbox) {
        authority = new AuthorityDirectory(sandbox.directory().resolve("certificates"));
    }

    /** Creates the authority that signs from now on. Older ones remain trusted. */
    void addAuthority() throws IOException {
        final Duration validity = Duration.ofDays(3650);
        if (Files.isDirectory(authority.path())) {
            authority.renew(validity);
        } else {
            authority.create(validity);
        }
    }

    void forgetOldAuthorities() throws IOException {
        authority.forgetOld();
    }

    void installAuthorities(Node node) throws IOException {
        Nodes.write(node.server().data().resolve(AUTHORITIES), read("ca.crt"));
    }

    void installNew(Node node) throws IOException {
        authority.sign(node.name(), List.of(Nodes.HOST), Duration.ofDays(365));
        Nodes.write(node.server().data().resolve(KEY), read(node.name() + ".key"));
        Nodes.write(node.server().data().resolve(CERTIFICATE), read(node.name() + ".crt"));
    }

    /** The certificate of a removed node would keep its authority trusted. */
    void forget(Node node) throws IOException {
        Files.deleteIfExists(authority.path().resolve(node.name() + ".key"));
        Files.deleteIfExists(authority.path().resolve(node.name() + ".crt"));
    }

    private String read(String name) throws IOException {
        return Files.readString(authority.path().resolve(name));
    }
}
