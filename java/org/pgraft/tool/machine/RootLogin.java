package org.pgraft.tool.machine;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.pgraft.tool.sql.Endpoint;

/**
 * Gives up root for logins that the operator has chosen. libpq reads passwords, services and certificates at each
 * connection. So it gets copies of the files of root, which exist only in the memory of this process.
 */
public final class RootLogin {
    /** The parameters that name files, with their defaults in the home directory. */
    private static final Map<String, String> FILES = Map.of(
            "passfile", ".pgpass",
            "sslcert", ".postgresql/postgresql.crt",
            "sslkey", ".postgresql/postgresql.key",
            "sslrootcert", ".postgresql/root.crt",
            "sslcrl", ".postgresql/root.crl");

    private static final int MFD_CLOEXEC = 1;

    private final Path home =
            Path.of(System.getenv().getOrDefault("HOME", Account.current().home()));
    private final List<Path> copies = new ArrayList<>();

    private RootLogin() {}

    /**
     * Returns the same logins for use without root.
     *
     * @param chosen the user to become. The default is the owner of the directory of a Unix socket, or else nobody
     */
    public static List<Endpoint> leaveRoot(List<Endpoint> logins, Optional<Account> chosen) throws IOException {
        return Account.isRoot() ? new RootLogin().leave(logins, chosen) : logins;
    }

    private List<Endpoint> leave(List<Endpoint> logins, Optional<Account> chosen) throws IOException {
        copy(System.getenv().getOrDefault("PGSERVICEFILE", home + "/.pg_service.conf"))
                .ifPresent(copy -> Libc.setenv("PGSERVICEFILE", copy.toString(), 1));
        final List<Endpoint> result = new ArrayList<>();
        for (Endpoint login : logins) {
            result.add(withCopies(login));
        }
        final Account user = chosen.isPresent() ? chosen.get() : userFor(logins.get(0));
        for (Path copy : copies) {
            Files.setAttribute(copy, "unix:uid", user.uid());
        }
        user.become();
        // The files of that user must not redirect the login.
        Libc.setenv("HOME", "/nonexistent", 1);
        return result;
    }

    private static Account userFor(Endpoint login) throws IOException {
        final Path host = Path.of(effective(login).getOrDefault("host", "").replaceFirst(",.*", ""));
        return host.isAbsolute()
                        && Files.exists(host)
                        && Account.ownerOf(host.toRealPath()).uid() != 0
                ? PathTrust.userOf(host)
                : Account.nobody();
    }

    private Endpoint withCopies(Endpoint login) throws IOException {
        final Map<String, String> values = effective(login);
        Endpoint result =
                login.with("user", values.getOrDefault("user", Account.current().name()));
        for (Map.Entry<String, String> file : FILES.entrySet()) {
            final Optional<Path> copy = copy(values.getOrDefault(file.getKey(), home + "/" + file.getValue()));
            if (copy.isPresent()) {
                result = result.with(file.getKey(), copy.get());
            }
        }
        return result;
    }

    private static Map<String, String> effective(Endpoint login) {
        selectService(login.parameters().getOrDefault("service", System.getenv("PGSERVICE")));
        final Map<String, String> values = new HashMap<>(Endpoint.defaults().parameters());
        selectService(System.getenv("PGSERVICE"));
        values.putAll(login.parameters());
        values.values().removeIf(String::isEmpty);
        return values;
    }

    private static void selectService(String name) {
        if (name == null) {
            Libc.unsetenv("PGSERVICE");
        } else {
            Libc.setenv("PGSERVICE", name, 1);
        }
    }

    private Optional<Path> copy(String name) throws IOException {
        final Path file = Path.of(name);
        // For sslrootcert, this word stands for the authorities of the system.
        if (name.equals("system") || !Files.isRegularFile(file)) {
            return Optional.empty();
        }
        final Path copy =
                Path.of("/proc/self/fd/" + Libc.checked(Libc.memfd_create("libpq", MFD_CLOEXEC), "copy " + file));
        Files.write(copy, PathTrust.read(file));
        // libpq still refuses secrets that all users can read. It accepts a group only for files of root.
        final Set<PosixFilePermission> permissions = new HashSet<>(Files.getPosixFilePermissions(file));
        permissions.remove(PosixFilePermission.GROUP_READ);
        Files.setPosixFilePermissions(copy, permissions);
        copies.add(copy);
        return Optional.of(copy);
    }
}
