package org.pgraft.harness;

import java.io.IOException;
import java.nio.file.Files;
import org.pgraft.node.tls.TestAuthority;

/** Installs TLS certificates in nodes. They take effect at the next start or reload. */
public final class Certificates {
    private Certificates() {}

    /** Installs a certificate and sets {@code pgraft.tls_enabled} to the given mode. */
    public static void enableTls(TestNode node, TestAuthority authority, String mode) throws IOException {
        replace(node, authority);
        node.write(node.data() + "/ca.crt", Files.readString(authority.certificate()));
        node.set("pgraft.tls_cert_file", "node.crt");
        node.set("pgraft.tls_key_file", "node.key");
        node.set("pgraft.tls_ca_file", "ca.crt");
        node.set("pgraft.tls_enabled", mode);
        if (mode.equals("on")) {
            node.unset("pgraft.allow_insecure");
        }
    }

    /** Replaces the certificate of the node. The authority that the node trusts does not change. */
    public static void replace(TestNode node, TestAuthority authority) throws IOException {
        TestAuthority.Member member =
                authority.sign(node.name(), "IP:" + node.host().address());
        node.write(node.data() + "/node.crt", Files.readString(member.certificate()));
        node.write(node.data() + "/node.key", Files.readString(member.key()));
        node.host().run("chmod", "600", node.data() + "/node.key").orFail("chmod");
    }
}
