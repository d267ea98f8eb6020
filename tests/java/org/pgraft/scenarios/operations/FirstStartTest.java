package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.pgraft.harness.Await;
import org.pgraft.harness.Command;
import org.pgraft.harness.Output;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;
import org.testcontainers.images.builder.Transferable;

/** The image understands the variables and the scripts of the official image of PostgreSQL. */
@Tag("cluster")
final class FirstStartTest extends PackageFixture {
    private static final String SCRIPTS = "/docker-entrypoint-initdb.d/";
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
        GenericContainer<?> member = member().withCommand("-c", "port=5433", "-c", "pgraft.name=localhost");
        member.start();

        Await.until(
                "the role can log in",
                () -> execute(member, "postgres", "psql", LOGIN + " port=5433", "-XAtc", "SELECT user")
                        .equals("my shop"));
    }

    @ParameterizedTest
    @CsvSource({
        "POSTGRES_PASSWORD_FILE=/etc/hostname, both POSTGRES_PASSWORD and POSTGRES_PASSWORD_FILE are set",
        "POSTGRES_USER_FILE=/missing, could not read /missing",
        "POSTGRES_USER=pg_shop, invalid POSTGRES_USER",
        "POSTGRES_USER=shop --env POSTGRES_DB=postgres, must not own the database postgres",
        "POSTGRES_USER=shop, the members cannot log in to each other",
        "PGRAFT_SECRET=short, PGRAFT_SECRET has fewer than 32 characters"
    })
    void when_a_variable_is_invalid_then_the_container_stops_with_the_reason(String variable, String reason) {
        List<String> command = new ArrayList<>(List.of("docker", "run", "--rm", "--env"));
        command.addAll(List.of(variable.split(" ")));
        command.addAll(List.of("--env", "POSTGRES_PASSWORD=secret", image));
        command.addAll(List.of("-c", "pgraft.failover=on", "-c", "pgraft.name=n1"));
        Output output = Command.run(command);
        assertTrue(output.status() != 0 && output.text().contains(reason), output.text());
    }
}
