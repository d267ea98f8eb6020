package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.dockerjava.api.model.Bind;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.harness.Await;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;

/** No option of the container turns a member into a single server by accident. */
@Tag("cluster")
final class ImageOptionsTest extends PackageFixture {
    private static final String PASSWORD = "--env POSTGRES_PASSWORD=secret ";
    private static final String HOME = "/var/lib/postgresql";
    private static final String IDENTITY =
            "-c pgraft.name=localhost -c pgraft.initial_cluster=localhost=localhost:7001 -c pgraft.allow_insecure=on ";
    private static final String MEMBER = IDENTITY + "-c pgraft.failover=on ";
    private static final String SETTINGS = "/var/lib/postgresql/data/postgresql.auto.conf";

    @Test
    void when_settings_would_keep_pgraft_from_running_then_a_new_member_stops_with_the_remedy() throws Exception {
        String volume = volume();
        String options = PASSWORD + "--volume " + volume + ":" + HOME;
        String remedy = "-c shared_preload_libraries=pgraft,pg_stat_statements";
        for (String arguments : List.of(
                MEMBER + "-c shared_preload_libraries=pg_stat_statements",
                MEMBER + "-FcShared_Preload_Libraries=pg_stat_statements",
                "postgres " + MEMBER + "--shared-preload-libraries=pg_stat_statements",
                IDENTITY + "--PGRAFT.failover=true -c shared_preload_libraries=pg_stat_statements")) {
            assertRefused(run(options, arguments), "use " + remedy);
        }
        assertRefused(run(options, MEMBER + "--config-file=/dev/null"), "a member cannot use /dev/null");
        assertRefused(run(options, MEMBER + "-c data_directory=/tmp"), "would use the directory /tmp");
        assertRefused(run(options, MEMBER + "-h ''"), "empty listen_addresses");
        assertRefused(run(options, "-c max_connections=200"), "the option pgraft.failover is missing");

        // What ALTER SYSTEM writes.
        run(options, "sh -c 'echo shared_preload_libraries = pg_stat_statements >" + SETTINGS + "'")
                .orFail("echo");
        assertRefused(run(options, MEMBER), "use " + remedy);
        run(options, "sh -c 'echo pgraft.failover = off >" + SETTINGS + "'").orFail("echo");
        assertRefused(run(options, MEMBER), "contradict -c pgraft.failover=on");
        run(options, "rm " + SETTINGS).orFail("rm");

        GenericContainer<?> member = container(image)
                .withCreateContainerCmdModifier(
                        command -> command.getHostConfig().withBinds(Bind.parse(volume + ":" + HOME)))
                .withCommand((MEMBER + remedy).split(" "))
                .waitingFor(Wait.forSuccessfulCommand("true"));
        member.start();
        Await.value("it is the primary", () -> sql(member, "SELECT pgraft_primary()"), "localhost"::equals);
        Await.until(
                "it writes",
                () -> sql(member, "CREATE EXTENSION pg_stat_statements").isEmpty());
        assertEquals("t", sql(member, "SELECT count(*) > 0 FROM pg_stat_statements"));
        member.getDockerClient().stopContainerCmd(member.getContainerId()).exec();

        // Now it is a member, so even the explicit option is refused, with or without the library.
        String off = IDENTITY + "-c pgraft.failover=off ";
        assertRefused(run(options, off), "this server is a member of a cluster with failover");
        assertRefused(run(options, off + "-c shared_preload_libraries="), "backup_label");
    }

    @ParameterizedTest
    @CsvSource({
        "'', -c pgraft.name=n1, the option pgraft.failover is missing",
        "'', -c pgraft.failvoer=on, the option pgraft.failover is missing",
        "'', -c pgraft.failover=enabled, use on or off",
        "'', -c pgraft.failover=, use on or off",
        "'', -c port=5432 pgraft.failover=on, write each setting as -c NAME=VALUE",
        "'', -c pgraft.failover=on -b, invalid option -b",
        "--env PGOPTIONS=-cpgraft.failover=on, '', only clients read PGOPTIONS"
    })
    void when_the_option_for_failover_would_have_no_effect_then_the_container_stops_with_the_remedy(
            String options, String arguments, String reason) {
        assertRefused(run(PASSWORD + options, arguments), reason);
    }

    @Test
    void when_the_version_is_requested_then_no_server_starts() {
        for (String arguments : List.of("--version", "postgres -V")) {
            assertTrue(run("", arguments).orFail(arguments).text().startsWith("postgres (PostgreSQL)"));
        }
    }
}
