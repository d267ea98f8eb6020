package org.pgraft.shared.credentials;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.pgraft.shared.os.DurableFile;

/**
 * The directory in {@code pgraft.credentials_dir}. The file {@code shared} is written first, and all others are derived
 * from it. So the next start completes an interrupted change.
 *
 * <p>While the server runs with this directory, only its worker changes these files.
 */
public record CredentialsDirectory(Path path) {
    private static final Duration VALIDITY = Duration.ofDays(365);
    private static final Duration RENEWAL = Duration.ofDays(120);

    public Path shared() {
        return path.resolve("shared");
    }

    /** The next step of a rotation, which the program {@code pgraft} passes to the worker. */
    public Path proposed() {
        return path.resolve("proposed");
    }

    /** Exists if each start derives the credentials from a secret. A new member would not get those of a rotation. */
    public Path imposed() {
        return path.resolve("imposed");
    }

    /** The certificate of this member with its authority and its key. One file replaces them atomically. */
    public Path certificate() {
        return path.resolve("member.pem");
    }

    /** The authorities that members trust. */
    public Path authorities() {
        return path.resolve("ca.crt");
    }

    /** The authorities that clients trust. */
    public Path root() {
        return path.resolve("root.crt");
    }

    /** A password file of libpq. */
    public Path passwords() {
        return path.resolve("pgpass");
    }

    /** One line with the role and the SCRAM secret for each accepted generation; see {@link RoleScripts}. */
    public Path secrets() {
        return path.resolve("secrets");
    }

    /** The lines for the members that {@code pg_hba.conf} last had. Missing if that was only {@link Roles#ACCESS}. */
    public Path access() {
        return path.resolve("access");
    }

    public Path statusToken() {
        return path.resolve("status-token");
    }

    /** Exists once the cluster has a primary. Otherwise a first member that has lost its files would form it again. */
    public Path formed(String clusterId) {
        return path.resolve("formed-" + clusterId);
    }

    /** The settings with which the worker uses these files. */
    public Map<String, String> settings() {
        final Map<String, String> settings = new LinkedHashMap<>();
        settings.put("pgraft.credentials_dir", path.toString());
        settings.put("pgraft.tls_enabled", "on");
        settings.put("pgraft.tls_cert_file", certificate().toString());
        settings.put("pgraft.tls_key_file", certificate().toString());
        settings.put("pgraft.tls_ca_file", authorities().toString());
        return settings;
    }

    /** The value of {@code pgraft.replication_options} for a new member. */
    public String replicationOptions() {
        return "passfile=" + passwords().toString().replaceAll("[\\s\\\\']", "\\\\$0") + " " + Roles.SECURITY;
    }

    public SharedCredentials read() throws IOException {
        return SharedCredentials.decode(Files.readAllBytes(shared()));
    }

    public void write(SharedCredentials credentials) throws IOException {
        DurableFile.replace(shared(), credentials.encode(), "rw-------");
    }

    /** Writes all files for a new member. Needs Bouncy Castle. */
    public void install(SharedCredentials credentials, String name, String host) throws IOException {
        write(credentials);
        derive(credentials);
        certify(name, host);
    }

    public void propose(SharedCredentials credentials) throws IOException {
        DurableFile.replace(proposed(), credentials.encode(), "rw-------");
    }

    /** Updates the derived files, except the certificate. */
    public void derive(SharedCredentials credentials) throws IOException {
        update(
                authorities(),
                credentials.accepted().stream()
                        .map(each -> each.authority().certificate())
                        .collect(Collectors.joining()));
        update(
                root(),
                credentials.accepted().stream()
                        .map(each -> each.root().certificate())
                        .distinct()
                        .collect(Collectors.joining()));
        derivePasswords(credentials.accepted());
        update(path.resolve("roles.sql"), RoleScripts.REPAIR);
        update(path.resolve("role"), credentials.used().role());
        update(statusToken(), credentials.used().statusToken() + "\n");
    }

    /**
     * A SCRAM secret takes long to compute, and clients wait for each start and for the reload of a promotion. The
     * secrets are written first, so they are current if the passwords are.
     */
    private void derivePasswords(List<Generation> accepted) throws IOException {
        final String passwords = accepted.stream()
                .map(each -> "*:*:*:" + each.role() + ":" + each.password() + "\n")
                .collect(Collectors.joining());
        final String form = accepted.stream()
                .map(each -> each.role() + " SCRAM-SHA-256\\$\\d+:[\\w+/=]+\\$[\\w+/=]{44}:[\\w+/=]{44}\n")
                .collect(Collectors.joining());
        if (content(passwords()).equals(passwords) && content(secrets()).matches(form)) {
            return;
        }
        update(
                secrets(),
                accepted.stream()
                        .map(each -> each.role() + " " + each.scramSecret() + "\n")
                        .collect(Collectors.joining()));
        update(passwords(), passwords);
    }

    /** Whether the certificate is missing, has another authority, or expires within 120 days. */
    public boolean needsCertificate(SharedCredentials credentials, Instant now) throws IOException {
        final X509Certificate authority =
                CertifiedKey.parse(credentials.used().authority().certificate());
        try {
            final X509Certificate own = CertifiedKey.parse(Files.readString(certificate()));
            return !own.getIssuerX500Principal().equals(authority.getSubjectX500Principal())
                    || own.getNotAfter().toInstant().isBefore(now.plus(RENEWAL));
        } catch (IOException unusable) {
            return true;
        }
    }

    /** Creates a key and a certificate for one year. Needs Bouncy Castle. */
    public void certify(String name, String host) throws IOException {
        final CertifiedKey authority = read().used().authority();
        final CertifiedKey own = Certificates.member(authority, name, List.of(host), VALIDITY);
        update(certificate(), own.certificate() + authority.certificate() + own.key());
    }

    /** Runs {@link #certify} for the worker. The arguments are the directory, the name and the host. */
    public static void main(String[] arguments) throws IOException {
        new CredentialsDirectory(Path.of(arguments[0])).certify(arguments[1], arguments[2]);
    }

    private static void update(Path file, String text) throws IOException {
        if (!content(file).equals(text)) {
            DurableFile.replace(file, text, "rw-------");
        }
    }

    /** Empty if the file is missing. */
    private static String content(Path file) throws IOException {
        return new String(DurableFile.read(file), StandardCharsets.UTF_8);
    }
}
