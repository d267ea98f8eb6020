package org.pgraft.tool.machine;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.pgraft.tool.sql.Endpoint;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine.Option;

/** The options that select a cluster. Without them, it is that of the PostgreSQL server of this machine. */
public final class Target {
    @Option(
            names = "--dsn",
            paramLabel = "CONNINFO",
            description = "Connection string or URI of a member, as for psql. Default: the server of this machine.")
    private List<String> dsns = new ArrayList<>();

    @Option(names = "--pgdata", paramLabel = "DIR", description = "Data directory of a member on this machine.")
    private Path pgdata;

    /** Whether the user has chosen the login. Otherwise the tool works as the user of a server of this machine. */
    public boolean isRemote() {
        return !dsns.isEmpty();
    }

    /** The servers that are known without asking one. */
    public List<Endpoint> endpoints() throws IOException, InterruptedException {
        if (isRemote()) {
            return dsns.stream().map(Endpoint::parse).toList();
        }
        return List.of((pgdata == null ? LocalServer.ofDebian().get(0) : LocalServer.at(pgdata))
                .becomeOwner()
                .endpoint());
    }

    /** A session on a server that has the extension. */
    public Session connect() throws IOException, InterruptedException {
        return Session.open(endpoints().get(0)).unfenced();
    }

    /** The login for the other members; complete it with {@link Endpoint#at}. */
    public Endpoint memberLogin(Session session) {
        return isRemote()
                ? session.endpoint()
                : Endpoint.parse(session.text("SHOW pgraft.replication_options"))
                        .with("dbname", "postgres");
    }
}
