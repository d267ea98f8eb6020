package org.pgraft.tool.certificates;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.config.HostPort;
import org.pgraft.credentials.Certificates;
import org.pgraft.credentials.CertifiedKey;
import org.pgraft.disk.DurableFile;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.PathTrust;

/**
 * A directory with an authority and the certificates of members ({@code NAME.crt}, {@code NAME.key}). The newest
 * authority is in {@code authority.crt} and {@code ca.key}; {@code ca.crt} has all that the members trust.
 */
public record AuthorityDirectory(Path path) {
    private static final Set<String> RESERVED = Set.of("ca", "authority");

    /** Creates the first authority. */
    public void create(Duration validity) throws IOException {
        if (Files.exists(path.resolve("ca.key"))) {
            throw ToolException.failed(
                    "there is already an authority in " + path, "Replace it with pgraft certificates renew-authority.");
        }
        if (!Files.isDirectory(path)) {
            Files.createDirectories(
                    path, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        }
        // Another user can have created it in the meantime.
        PathTrust.of(path).requireSafe();
        writeAuthority(validity, "");
    }

    /** Creates another authority. The earlier ones stay trusted. */
    public void renew(Duration validity) throws IOException {
        writeAuthority(validity, read("ca.crt"));
    }

    /** The key comes last, so that a repetition completes an interrupted call. */
    private void writeAuthority(Duration validity, String trusted) throws IOException {
        final CertifiedKey authority = Certificates.authority(validity);
        write("ca.crt", authority.certificate() + trusted);
        write("authority.crt", authority.certificate());
        write("ca.key", authority.key());
    }

    /** Trusts only the newest authority. Fails while a member has a certificate of another one. */
    public void forgetOld() throws IOException {
        for (String name : members()) {
            if (!isOfNewest(certificate(name))) {
                throw ToolException.failed(
                        path.resolve(name + ".crt") + " is signed by an older authority",
                        "Renew it with pgraft certificates member " + name
                                + " ADDRESS, or delete it if the member no longer exists.");
            }
        }
        write("ca.crt", read("authority.crt"));
    }

    /** Creates or replaces the key and the certificate of a member. */
    public void sign(String name, List<String> addresses, Duration validity) throws IOException {
        if (!name.matches("[A-Za-z0-9][A-Za-z0-9._-]{0,63}")) {
            throw ToolException.usage(
                    "invalid name: \"" + name + "\"",
                    "Use at most 64 letters, digits, periods, hyphens and underscores.");
        }
        if (RESERVED.contains(name)) {
            throw ToolException.usage(
                    "the name \"" + name + "\" is reserved for the authority", "Choose another name.");
        }
        for (String address : addresses) {
            if (!HostPort.isHost(address)) {
                throw ToolException.usage(
                        "invalid address: \"" + address + "\"",
                        "Specify an IP address or a host name, without a port.");
            }
        }
        final CertifiedKey member =
                Certificates.member(new CertifiedKey(read("authority.crt"), read("ca.key")), name, addresses, validity);
        try {
            CertifiedKey.parse(member.certificate())
                    .verify(certificate("authority").getPublicKey());
        } catch (GeneralSecurityException e) {
            throw ToolException.failed(
                            "ca.key is not the key of authority.crt", "Repeat pgraft certificates renew-authority.")
                    .withDetail(e.getMessage());
        }
        write(name + ".key", member.key());
        write(name + ".crt", member.certificate());
    }

    /** One row for the authority, and one for each member. */
    List<Map<String, Object>> list() throws IOException {
        final List<Map<String, Object>> rows = new ArrayList<>(List.of(row("authority", "itself")));
        for (String name : members()) {
            rows.add(row(name, isOfNewest(certificate(name)) ? "authority" : "an older authority"));
        }
        return rows;
    }

    private Map<String, Object> row(String name, String signer) throws IOException {
        final X509Certificate certificate = certificate(name);
        final Map<String, Object> row = new LinkedHashMap<>();
        row.put("name", name);
        row.put("valid_until", certificate.getNotAfter().toInstant().toString());
        row.put("signed_by", signer);
        try {
            row.put(
                    "addresses",
                    Stream.ofNullable(certificate.getSubjectAlternativeNames())
                            .flatMap(Collection::stream)
                            .map(entry -> entry.get(1).toString())
                            .collect(Collectors.joining(", ")));
        } catch (CertificateParsingException e) {
            throw new IOException("invalid addresses in " + name + ".crt", e);
        }
        return row;
    }

    private List<String> members() throws IOException {
        return DurableFile.list(path).stream()
                .map(file -> file.getFileName().toString())
                .filter(file -> file.endsWith(".crt"))
                .map(file -> file.replaceFirst("\\.crt$", ""))
                .filter(name -> !RESERVED.contains(name))
                .sorted()
                .toList();
    }

    private boolean isOfNewest(X509Certificate certificate) throws IOException {
        return certificate
                .getIssuerX500Principal()
                .equals(certificate("authority").getSubjectX500Principal());
    }

    private X509Certificate certificate(String name) throws IOException {
        return CertifiedKey.parse(read(name + ".crt"));
    }

    private String read(String file) throws IOException {
        if (Files.notExists(path.resolve("ca.key"))) {
            throw ToolException.failed(
                    "there is no authority in " + path,
                    "Create one with pgraft certificates authority, or specify its directory with --dir.");
        }
        return Files.readString(path.resolve(file));
    }

    private void write(String file, String text) throws IOException {
        DurableFile.replace(path.resolve(file), text.getBytes(StandardCharsets.UTF_8), "rw-------");
    }
}
