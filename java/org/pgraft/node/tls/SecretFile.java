package org.pgraft.node.tls;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.util.EnumSet;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pgraft.shared.os.ConfigException;

/**
 * Checks the permissions of a file with a private key or token. The rules are those of PostgreSQL for
 * {@code ssl_key_file} ({@code check_ssl_key_file_permissions()} in {@code be-secure-common.c}): only the server's user
 * can read it, or root owns it and the server's group can read it.
 */
final class SecretFile {
    private static final int ROOT = 0;
    private static final Pattern EFFECTIVE_USER = Pattern.compile("^Uid:\\s+\\d+\\s+(\\d+).*");
    private static final Set<PosixFilePermission> ALLOWED_IF_OWNED_BY_SERVER =
            EnumSet.of(PosixFilePermission.OWNER_READ, PosixFilePermission.OWNER_WRITE);
    private static final Set<PosixFilePermission> ALLOWED_IF_OWNED_BY_ROOT =
            EnumSet.of(PosixFilePermission.OWNER_READ, PosixFilePermission.OWNER_WRITE, PosixFilePermission.GROUP_READ);

    private SecretFile() {}

    /** @param kind the kind of file, for error messages */
    static void check(Path file, String kind) throws ConfigException, IOException {
        final PosixFileAttributes attributes = Files.readAttributes(file, PosixFileAttributes.class);
        if (!attributes.isRegularFile()) {
            throw new ConfigException(kind + " \"" + file + "\" is not a regular file", "");
        }
        final int owner = (Integer) Files.getAttribute(file, "unix:uid");
        final int self = effectiveUser();
        if (owner != self && owner != ROOT) {
            throw new ConfigException(
                    kind + " \"" + file + "\" must be owned by the database user or root",
                    "The current owner is " + attributes.owner().getName() + ".");
        }
        if (!(owner == self ? ALLOWED_IF_OWNED_BY_SERVER : ALLOWED_IF_OWNED_BY_ROOT)
                .containsAll(attributes.permissions())) {
            throw new ConfigException(
                    kind + " \"" + file + "\" has group or world access",
                    "File must have permissions u=rw (0600) or less if owned by the database user, or permissions"
                            + " u=rw,g=r (0640) or less if owned by root.");
        }
    }

    /** From proc(5). The owner of {@code /proc/self} would be wrong: it is root if the process is not dumpable. */
    private static int effectiveUser() throws IOException {
        try (Stream<String> lines = Files.lines(Path.of("/proc/self/status"))) {
            return lines.map(EFFECTIVE_USER::matcher)
                    .filter(Matcher::matches)
                    .map(user -> Integer.valueOf(user.group(1)))
                    .findFirst()
                    .orElseThrow(() -> new IOException("could not determine the user of this process"));
        }
    }
}
