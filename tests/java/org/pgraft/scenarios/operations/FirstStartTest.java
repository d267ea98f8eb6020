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
import org.testcontainers.images.builder.Transferable;

/** The image understands the variables and the scripts of the official image of PostgreSQL. */
@Tag("cluster")
final class FirstStartTest extends PackageFixture {
    private static final String SCRIPTS = "/docker-entrypoint-initdb.d/";
    private static final String HOME = "/var/lib/postgresql";
    private static final String SORTS = "SELECT 'apple' < 'Zebra'";
    private static final String LOGIN = "host=127.0.0.2 user='my shop' password='it\\'s: secret' dbname=orders";

    private GenericContainer<?> member() {
        return container(image)
                .withEnv("POSTGRES_USER", "my shop")
                .withEnv("POSTGRES_DB_FILE", "/srv/database")
                .withEnv("POSTGRES_PASSWORD_FILE", "/srv/password")
                .withEnv("PGRAFT_SECRET", "0123456789".repeat(4))
                .withCopyToContainer(Transferable.of("orders\n"), "/srv/database")
                .withCopyToContainer(Transferable.of("it's: secret\n"), "/srv/password")
                .withCommand(("-c pgraft.failover=on -c pgraft.name=localhost -c pgraft.cluster_id=image"
                                + " -c pgraft.initial_cluster=localhost=localhost:7001")
                        .split(" "))
                .waitingFor(Wait.forSuccessfulCommand("true"));
    }

    private static String asApplication(GenericContainer<?> member, String query) throws Exception {
        return execute(member, "postgres", "psql", LOGIN, "-XAtc", query);
    }

    @Test
    void when_scripts_create_tables_and_extensions_then_the_role_owns_only_the_tables_and_they_run_once()
            throws Exception {
        GenericContainer<?> member = member().withCopyToContainer(Transferable.of("""
                            CREATE TABLE steps AS SELECT 'sql' AS step;
                            CREATE EXTENSION pgraft;
                            CREATE EXTENSION dblink;
                            CREATE EXTENSION citext;
                            CREATE FUNCTION audit() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
                            CREATE EVENT TRIGGER audit ON ddl_command_end EXECUTE FUNCTION audit();
                            ALTER ROLE "my shop" REPLICATION PASSWORD 'it''s: secret';
                            SELECT pg_sleep(1);
                            """), SCRIPTS + "1.sql")
                .withCopyToContainer(
                        Transferable.of("psql --username \"$POSTGRES_USER\" --dbname \"$POSTGRES_DB\""
                                + " -c \"INSERT INTO steps VALUES ('sh')\""),
                        SCRIPTS + "2.sh");
        member.start();

        // The first login already sees all steps.
        String steps = "SELECT string_agg(step, ' ') FROM steps";
        assertEquals("sql sh", Await.value("the role can log in", () -> asApplication(member, steps), any -> true));
        assertEquals(
                "f", asApplication(member, "SELECT rolsuper OR rolreplication FROM pg_roles WHERE rolname = user"));
        assertEquals("pg_database pg_class", asApplication(member, """
                    SELECT string_agg(DISTINCT classid::regclass::text, ' ' ORDER BY classid::regclass::text DESC)
                      FROM pg_shdepend WHERE refobjid = '"my shop"'::regrole AND deptype = 'o'
                       AND classid <> 'pg_extension'::regclass
                    """));
        assertEquals("0", sql(member, "SELECT count(rolpassword) FROM pg_authid WHERE rolname = 'postgres'"));

        member.getDockerClient().restartContainerCmd(member.getContainerId()).exec();
        assertEquals("sql sh", Await.value("it runs again", () -> asApplication(member, steps), any -> true));
    }

    @Test
    void when_a_script_fails_then_the_role_cannot_log_in_and_the_log_says_why() throws Exception {
        GenericContainer<?> member = member().withCopyToContainer(
                        Transferable.of("ALTER ROLE CURRENT_USER PASSWORD 'dump'; SELECT 1 / 0;"), SCRIPTS + "1.sql");
        member.start();

        Await.until("the failure is reported", () -> member.getLogs().contains("1.sql has failed"));
        assertEquals(
                "f|t", sql(member, "SELECT rolsuper, rolpassword IS NULL FROM pg_authid WHERE rolname = 'my shop'"));
    }

    @Test
    void when_the_server_has_another_port_and_no_failover_then_the_role_is_created() throws Exception {
        GenericContainer<?> member =
                member().withCommand("postgres", "-p5433", "--pgraft.name=localhost", "--pgraft.failover=off");
        member.start();

        Await.until(
                "the role can log in",
                () -> execute(member, "postgres", "psql", LOGIN + " port=5433", "-XAtc", "SELECT user")
                        .equals("my shop"));
        assertTrue(member.getLogs().contains("this server is a separate database"), member.getLogs());
    }

    @Test
    void when_no_locale_is_chosen_then_it_is_that_of_the_official_image() throws Exception {
        GenericContainer<?> member = member().withCopyToContainer(
                        Transferable.of("CREATE DATABASE dump TEMPLATE template0 LOCALE 'en_US.utf8'"),
                        SCRIPTS + "1.sql");
        member.start();

        assertEquals("t", Await.value("the role can log in", () -> asApplication(member, SORTS), any -> true));
    }

    @Test
    void when_a_volume_has_another_locale_and_place_then_it_keeps_them() throws Exception {
        String volume = volume();
        // An interrupted first start has left its files. The data directory exists, and is empty.
        String leftovers = "mkdir -p a/db a/db.new wal/status && ln -s $PWD/wal a/db.new/pg_wal";
        run("--volume " + volume + ":" + HOME + " --workdir " + HOME, "sh -c '" + leftovers + "'")
                .orFail(leftovers);
        for (String locale : List.of("C.UTF-8", "en_US.utf8")) {
            GenericContainer<?> member = member().withEnv("LANG", locale)
                    .withEnv("PGDATA", HOME + "/a/db/")
                    .withEnv("POSTGRES_HOST_AUTH_METHOD", "scram-sha-256")
                    .withEnv("POSTGRES_INITDB_WALDIR", HOME + "/wal")
                    .withEnv("POSTGRES_INITDB_ARGS_FILE", "/srv/initdb")
                    .withCopyToContainer(Transferable.of("-k --wal-segsize '32'\n"), "/srv/initdb")
                    .withCreateContainerCmdModifier(
                            command -> command.getHostConfig().withBinds(Bind.parse(volume + ":" + HOME)));
            member.start();

            assertEquals("f", Await.value("the role can log in", () -> asApplication(member, SORTS), any -> true));
            assertEquals("on\n32MB", sql(member, "SHOW data_checksums; SHOW wal_segment_size"));
            assertEquals(HOME + "/wal", root(member, "readlink $PGDATA/pg_wal"));
            execute(member, "postgres", "pgraft", "status");
            member.stop();
        }
    }

    @Test
    void when_a_volume_has_data_at_another_place_then_no_empty_server_hides_it() {
        String volume = "--env POSTGRES_PASSWORD=secret --volume " + volume() + ":" + HOME;
        String show = "-C data_directory";
        run(volume, "sh -c 'initdb --no-sync $HOME/17/docker'").orFail("initdb");
        assertRefused(run(volume, show), "set PGDATA=" + HOME + "/17/docker");
        String chosen = volume + " --env PGDATA=" + HOME + "/17/docker";
        run(chosen, show).orFail("the remedy");
        // The files of the official image know nothing of pgraft.
        assertRefused(run(chosen, "-c pgraft.failover=on"), "the line include_if_exists = 'failover.conf'");

        run(volume, "sh -c 'mv $HOME/17/docker/* $HOME'").orFail("mv");
        assertRefused(run(volume + "/data", show), "mount the volume at " + HOME + ",");
        assertRefused(run(volume, show), "move its files into a subdirectory \"data\"");
        run(volume, "sh -c 'cd && mkdir -m 700 .data && mv * .data && mv .data data'")
                .orFail("the remedy");
        run(volume, "-c pgraft.failover=off " + show).orFail("the start after the remedy");
        assertRefused(run(volume + " --user 12345", show), "start the container with --user and this id");
    }

    @ParameterizedTest
    @CsvSource({
        "-e POSTGRES_PASSWORD_FILE=/etc/hostname, both POSTGRES_PASSWORD and POSTGRES_PASSWORD_FILE are set",
        "-e POSTGRES_USER_FILE=/missing, could not read /missing",
        "-e POSTGRES_USER_FILE=/srv, could not read /srv",
        "-e POSTGRES_USER=pg_shop, invalid POSTGRES_USER",
        "-e POSTGRES_USER=shop -e POSTGRES_DB=postgres, must not own the database postgres",
        "-e POSTGRES_USER=shop, the members cannot log in to each other",
        "-e PGRAFT_SECRET=short, PGRAFT_SECRET has fewer than 32 characters",
        "-e POSTGRES_HOST_AUTH_METHOD=trust, can only be scram-sha-256",
        "-e POSTGRES_INITDB_ARGS=--auth=trust, cannot contain --auth=trust",
        "-e POSTGRES_INITDB_ARGS=-kAtrust, cannot contain -kAtrust",
        "-e POSTGRES_INITDB_ARGS=--set=shared_preload_libraries=auto_explain, cannot contain --set",
        "-e POSTGRES_INITDB_WALDIR=/var/lib/postgresql/data/wal, use an absolute path outside",
        "-e POSTGRES_INITDB_WALDIR=/wal -v /wal, cannot write to /wal",
        "-e LANG=de_DE.utf8, the image has the locales C C.utf8 POSIX en_US.utf8",
        "-e PGDATA=data, use an absolute path",
        "-e PGDATA=/var/lib/postgresql, must not be a volume",
        "-e PGDATA=/data/db -v /data, cannot write to /data",
        "-v /var/lib/postgresql/data, must not be a volume",
        "-v /etc/hostname:/var/lib/postgresql/data/postgresql.conf:ro, mount nothing into it",
        "--user root, does not run as root"
    })
    void when_a_variable_or_a_volume_is_invalid_then_the_container_stops_with_the_reason(
            String options, String reason) {
        assertRefused(run(options + " -e POSTGRES_PASSWORD=secret", "-c pgraft.failover=on -c pgraft.name=n1"), reason);
    }
}
