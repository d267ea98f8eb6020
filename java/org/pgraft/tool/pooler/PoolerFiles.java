package org.pgraft.tool.pooler;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.stream.Collectors;
import org.pgraft.pooler.ServerTls;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.HostPort;
import org.pgraft.tool.root.PoolerSteps;

/** The configuration of the agent and of the PgBouncers. */
record PoolerFiles(Path directory) {
    private static final String NOTICE = "; Written by pgraft pooler setup. Put your own settings into local.ini.\n";

    /** The files to write, by their names. They have {@link PoolerSteps#PASSWORD} in place of the password. */
    Map<String, String> texts(PoolerOptions options, PoolerPrograms programs) {
        return texts(options, programs, Generation.random(6));
    }

    /** Whether the setup that has written this {@code agent.conf} had the same options, and has written all files. */
    boolean areWritten(PoolerOptions options, PoolerPrograms programs, Properties agent) throws IOException {
        final String password = agent.getProperty("password", "");
        for (Map.Entry<String, String> file :
                texts(options, programs, agent.getProperty("setup")).entrySet()) {
            if (!has(directory.resolve(file.getKey()), file.getValue().replace(PoolerSteps.PASSWORD, password))) {
                return false;
            }
        }
        return true;
    }

    boolean hasTls(ServerTls tls) throws IOException {
        return has(tlsFile(), tls.text());
    }

    private static boolean has(Path file, String text) throws IOException {
        return Arrays.equals(DurableFile.read(file), text.getBytes(StandardCharsets.UTF_8));
    }

    private Map<String, String> texts(PoolerOptions options, PoolerPrograms programs, String setup) {
        final String password = PoolerSteps.PASSWORD;
        final Map<String, String> texts = new LinkedHashMap<>();
        texts.put("agent.conf", """
            # Written by pgraft pooler setup.
            version = 1.0
            name = %s
            setup = %s
            servers = %s
            site = %s
            database = %s
            user = %s
            password = %s
            port = %s
            read_port = %s
            session_port = %s
            max_lag = %s
            """.formatted(
                        options.name,
                        setup,
                        options.servers().stream()
                                .map(server -> HostPort.format(server.host(), server.port()))
                                .collect(Collectors.joining(" ")),
                        options.site,
                        options.database,
                        options.role(),
                        password,
                        options.port,
                        options.readPort(),
                        options.sessionPort(),
                        options.maxLag));
        texts.put("users.txt", "\"" + options.role() + "\" \"" + password + "\"\n");
        texts.put("common.ini", NOTICE + common(options, programs));
        if (!Files.exists(directory.resolve("local.ini"))) {
            texts.put(
                    "local.ini",
                    "; Your settings of PgBouncer, for all ports. To apply them, run pgraft pooler reload.\n");
        }
        // The agent cannot end a client that waits for the auth_query on a lost server: KILL_CLIENT does not find it.
        final String users = programs.endsClients() ? "[users]\n" + options.role() + " = query_timeout=5\n\n" : "";
        texts.put("writes.ini", pgBouncer("writes", options.port, users));
        texts.put("reads.ini", pgBouncer("reads", options.readPort(), users));
        texts.put(
                "sessions.ini",
                pgBouncer("sessions", options.sessionPort(), users) + "pool_mode = session\nserver_lifetime = 0\n");
        return texts;
    }

    /** The copy of the root certificates of the cluster. */
    Path authority() {
        return directory.resolve("state").resolve("root.crt");
    }

    /** Root does not write these files, because their content comes from a server. */
    void writeTls(ServerTls tls, Optional<String> roots) throws IOException {
        if (roots.isPresent()) {
            DurableFile.replace(authority(), roots.get(), "rw-r--r--");
        }
        DurableFile.replace(tlsFile(), tls.text(), "rw-r--r--");
    }

    private Path tlsFile() {
        return directory.resolve("state").resolve(ServerTls.FILE);
    }

    /**
     * With session pooling, a switchover would end every session. After a failed login, PgBouncer refuses clients for
     * server_login_retry, by default 15 seconds. The TCP settings end transactions on a lost machine after about 5
     * seconds.
     */
    private String common(PoolerOptions options, PoolerPrograms programs) {
        final List<String> lines = new ArrayList<>(List.of(
                "listen_addr = " + options.listen,
                "unix_socket_dir = " + directory.resolve("state"),
                "pool_mode = transaction",
                "max_client_conn = 1000",
                "ignore_startup_parameters = extra_float_digits",
                "auth_type = scram-sha-256",
                "auth_file = " + directory.resolve("users.txt"),
                "auth_user = " + options.role(),
                "auth_query = SELECT name, password FROM pg_catalog.pgraft_pooler_password($1)",
                "server_login_retry = 0.1",
                "server_connect_timeout = 3",
                "tcp_keepidle = 1",
                "tcp_keepintvl = 1",
                "tcp_keepcnt = 4",
                "log_connections = 0",
                "log_disconnections = 0",
                "log_stats = 0",
                "%include " + tlsFile()));
        if (options.cert != null) {
            lines.add("client_tls_sslmode = require");
            lines.add("client_tls_cert_file = " + options.cert);
            lines.add("client_tls_key_file = " + options.key);
        }
        if (programs.servesAllDatabases()) {
            lines.add("auth_dbname = " + options.database);
        }
        if (programs.preparesStatements()) {
            lines.add("max_prepared_statements = 200");
        }
        if (!programs.endsClients()) {
            lines.add("tcp_user_timeout = 5000");
        }
        return String.join("\n", lines) + "\n";
    }

    private String pgBouncer(String name, int port, String users) {
        return NOTICE + users + """
            [databases]
            %%include %1$s/state/%2$s.servers

            [pgbouncer]
            listen_port = %3$s
            %%include %1$s/common.ini
            %%include %1$s/local.ini
            """.formatted(directory, name, port);
    }
}
