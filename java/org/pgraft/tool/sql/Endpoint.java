package org.pgraft.tool.sql;

import com.sun.jna.Native;
import com.sun.jna.Pointer;
import com.sun.jna.ptr.PointerByReference;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.pgraft.shared.credentials.Roles;
import org.pgraft.tool.cli.ToolException;

/** Connection parameters. libpq takes missing ones from the environment, a service and the password file. */
public record Endpoint(Map<String, String> parameters) {
    /** The size of {@code PQconninfoOption} and the position of its value, in pointers. */
    private static final int OPTION_SIZE = 7;

    private static final int OPTION_VALUE = 3;

    public Endpoint {
        parameters = Map.copyOf(parameters);
    }

    /** Lets libpq parse a connection string or a URI. As for psql, any other text is the name of a database. */
    public static Endpoint parse(String text) {
        if (!text.isEmpty() && !text.contains("=") && !text.contains("://")) {
            return new Endpoint(Map.of("dbname", text));
        }
        final PointerByReference error = new PointerByReference();
        final Pointer options = Libpq.PQconninfoParse(CStrings.bytes(text), error);
        if (options == null) {
            throw ToolException.usage(
                    "invalid connection string: "
                            + String.valueOf(CStrings.read(error.getValue())).strip(),
                    "An example is 'host=10.0.0.1,10.0.0.2 user=postgres'.");
        }
        return read(options);
    }

    /** What libpq uses for missing parameters, with the service in PGSERVICE. */
    public static Endpoint defaults() {
        return read(Objects.requireNonNull(Libpq.PQconndefaults(), "libpq is out of memory"));
    }

    private static Endpoint read(Pointer options) {
        final Map<String, String> parameters = new HashMap<>();
        for (long at = 0; options.getPointer(at) != null; at += (long) OPTION_SIZE * Native.POINTER_SIZE) {
            final String value = CStrings.read(options.getPointer(at + (long) OPTION_VALUE * Native.POINTER_SIZE));
            if (value != null) {
                parameters.put(CStrings.read(options.getPointer(at)), value);
            }
        }
        Libpq.PQconninfoFree(options);
        return new Endpoint(parameters);
    }

    /** The database {@code postgres} of a server. The host can be the directory of its socket. */
    public static Endpoint of(String host, int port, String user) {
        return new Endpoint(Map.of("dbname", "postgres", "user", user)).at(host, port);
    }

    /** The login of a member or a token. Complete it with {@link #at}. */
    public static Endpoint ofMember(String role, String password) {
        return parse(Roles.SECURITY)
                .with("dbname", "postgres")
                .with("user", role)
                .with("password", password);
    }

    public Endpoint with(String name, Object value) {
        final Map<String, String> changed = new HashMap<>(parameters);
        changed.put(name, value.toString());
        return new Endpoint(changed);
    }

    /** The same login on one other server, which can be a primary or a standby. */
    public Endpoint at(String host, int port) {
        return with("host", host).with("hostaddr", "").with("port", port).with("target_session_attrs", "any");
    }

    /** Omits the other parameters, which can be passwords. */
    @Override
    public String toString() {
        return parameters.getOrDefault("host", "the default host");
    }
}
