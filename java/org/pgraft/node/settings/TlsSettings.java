package org.pgraft.node.settings;

import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import org.pgraft.shared.os.ConfigException;

/**
 * Settings of TLS between members. Files are in PEM format. Immutable.
 *
 * @param certificate certificate of this node, followed by intermediate certificates
 * @param key private key of the certificate
 * @param ca certificates of the authorities that sign the members' certificates
 * @param allowedNames names that a member's certificate may have; empty to accept all certificates signed by the
 *     authorities
 */
public record TlsSettings(TlsMode mode, Path certificate, Path key, Path ca, List<String> allowedNames) {

    /** Relative paths are relative to {@code pgdata}, as for PostgreSQL's own certificates. */
    static TlsSettings of(RawSettings raw, Path pgdata) throws ConfigException {
        final TlsMode mode = TlsMode.parse(raw.text("tls_enabled"));
        return new TlsSettings(
                mode,
                file(raw, "tls_cert_file", mode, pgdata),
                file(raw, "tls_key_file", mode, pgdata),
                file(raw, "tls_ca_file", mode, pgdata),
                Arrays.stream(raw.text("tls_allowed_names").split(","))
                        .map(String::strip)
                        .filter(name -> !name.isEmpty())
                        .toList());
    }

    private static Path file(RawSettings raw, String name, TlsMode mode, Path pgdata) throws ConfigException {
        final String text = raw.text(name);
        if (text.isEmpty() && mode.acceptsTls()) {
            throw new ConfigException(
                    "pgraft.tls_enabled is " + mode.name().toLowerCase(Locale.ROOT) + ", but pgraft." + name
                            + " is not set",
                    "TLS requires pgraft.tls_cert_file, pgraft.tls_key_file and pgraft.tls_ca_file. The command"
                            + " pgraft init sets up TLS. For your own certificates, see the guide"
                            + " \"Set up and operate by settings\".");
        }
        return pgdata.resolve(text);
    }
}
