package org.pgraft.pooler;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.formats.Formats;
import org.pgraft.shared.version.LaterVersionException;

/** A new agent reads the files of an earlier setup, because an upgrade of the package does not rewrite them. */
final class PoolerFormatsTest {
    private static final String SETUP = "0123456789ab";
    private static final ServerTls TLS = ServerTls.byCluster(Path.of("/sample/state/root.crt"));
    private static final Address FIRST = new Address("db1.example", 5432);
    private static final Address SECOND = new Address("2001:db8::2", 5433);
    private static final Map<String, String> CLUSTER = Map.of(
            "cluster", "sample",
            "generation", "3",
            "site", "east",
            "members", "1=" + FIRST + " 2=" + SECOND,
            "distrusted", SECOND.toString());

    @Test
    void when_committed_files_are_read_then_they_have_their_content(@TempDir Path temp) throws Exception {
        Formats.check("pooler", temp, PoolerFormatsTest::write, directory -> {
            ServerTls tls = ServerTls.read(directory.resolve("state/tls.ini"));
            assertEquals(
                    new AgentSettings(
                            "app",
                            SETUP,
                            List.of(FIRST, SECOND),
                            "east",
                            "postgres",
                            "pgraft_pooler_app",
                            "only-a-sample",
                            TLS,
                            6432,
                            6433,
                            6434,
                            Duration.ofSeconds(10)),
                    AgentSettings.read(directory.resolve("agent.conf"), tls));
            KnownCluster known =
                    new KnownCluster(List.of(), "", new ClusterFile(directory.resolve("state/cluster"), SETUP).read());
            assertEquals(List.of(FIRST, SECOND), known.addresses());
            assertTrue(known.isDistrusted(SECOND));
            CLUSTER.forEach((name, value) -> assertEquals(value, known.saved().get(name)));
        });
    }

    @Test
    void when_a_committed_route_is_read_then_it_has_its_server(@TempDir Path temp) throws Exception {
        List<Address> route = List.of(FIRST);
        Formats.check(
                "route",
                temp,
                directory -> new PgBouncer("reads", 6433, directory, Map.of()).follow(route, false, false),
                directory -> assertEquals(route, new PgBouncer("reads", 6433, directory, Map.of()).servers()));
    }

    @Test
    void when_the_files_have_a_later_version_then_only_a_new_setup_replaces_them(@TempDir Path temp) throws Exception {
        write(temp);
        Path settings = temp.resolve("agent.conf");
        Path cluster = temp.resolve("state/cluster");
        for (Path file : List.of(settings, cluster)) {
            Files.writeString(file, Files.readString(file).replaceFirst("version ?=.*", "version=" + Formats.LATER));
        }
        assertThrows(LaterVersionException.class, () -> AgentSettings.read(settings, TLS));
        assertThrows(LaterVersionException.class, new ClusterFile(cluster, SETUP)::read);
        assertEquals(Map.of(), new ClusterFile(cluster, "another setup").read());
    }

    /** The text of {@code agent.conf} follows {@code PoolerFiles}, which needs a cluster. */
    private static void write(Path directory) throws IOException {
        Path state = Files.createDirectory(directory.resolve("state"));
        Files.writeString(state.resolve("tls.ini"), TLS.text());
        new ClusterFile(state.resolve("cluster"), SETUP).write(new KnownCluster(List.of(), "", CLUSTER).saved());
        Files.writeString(directory.resolve("agent.conf"), """
                version = 1.0
                name = app
                setup = 0123456789ab
                servers = db1.example:5432 [2001:db8::2]:5433
                site = east
                database = postgres
                user = pgraft_pooler_app
                password = only-a-sample
                port = 6432
                read_port = 6433
                session_port = 6434
                max_lag = 10
                """);
    }
}
