package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.fauxdb.harness.Programs;

/**
 * Follows docs/install.md in containers: the Debian package with systemd, and the Compose file. Needs Docker. The
 * variable PGRAFT_PACKAGE_IMAGE can name an image of pgraft; by default, it is built from the sources.
 */
@Tag("long")
final class PackageTest {
    private static final String NAME = "fauxdb-test-" + ProcessHandle.current().pid();
    private static final String USER =
            "CREATE ROLE alice LOGIN PASSWORD 'change-me'; GRANT fauxdb_users TO alice; GRANT CREATE ON"
                    + " DATABASE fauxdb TO"
                    + " alice";

    private static String machineImage;
    private static String fauxdbImage;

    @BeforeAll
    static void build() {
        List<String> lines = run("tests/package/build").lines().toList();
        machineImage = lines.get(lines.size() - 2);
        fauxdbImage = lines.getLast();
    }

    @Test
    void when_the_package_is_installed_and_set_up_then_the_service_serves_clients() {
        run(
                "docker",
                "run",
                "--detach",
                "--name",
                NAME,
                "--cap-add",
                "SYS_ADMIN",
                "--cgroupns",
                "private",
                "--security-opt",
                "apparmor=unconfined",
                "--tmpfs",
                "/run",
                "--volume",
                Path.of("target/deb").toAbsolutePath() + ":/srv:ro",
                machineImage);
        try {
            Programs.await(
                    "PostgreSQL runs", () -> machine("pg_isready || true").contains("accepting"));
            machine("apt-get install -y --no-install-recommends /srv/fauxdb_*.deb");
            assertEquals("inactive", machine("systemctl is-active fauxdb || true"));

            assertTrue(machine("fauxdb setup").endsWith("started the service fauxdb"));
            assertEquals("640 root fauxdb", machine("stat -c '%a %U %G' /etc/fauxdb/fauxdb.conf"));
            assertEquals(
                    "1", machine(python("mongodb://localhost/", "shop.orders.insert_one({'_id': 1}).inserted_id")));
            assertEquals(
                    "{\"_id\": 1}",
                    machine("runuser -u postgres -- psql -XAt fauxdb -c 'SELECT doc FROM shop.orders'"));

            // A second setup keeps the password. On other addresses than loopback, clients must log in.
            String password = machine("grep password /etc/fauxdb/fauxdb.conf");
            machine("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext"
                    + " subjectAltName=DNS:localhost -keyout key -out certificate && install -m 644 certificate"
                    + " /etc/fauxdb/server.crt && install -m 640 -g fauxdb key /etc/fauxdb/server.key");
            machine("fauxdb setup listen_address='*' members=localhost:27017"
                    + " tls_certificate_file=/etc/fauxdb/server.crt tls_key_file=/etc/fauxdb/server.key");
            assertEquals(password, machine("grep password /etc/fauxdb/fauxdb.conf"));
            machine("runuser -u postgres -- psql fauxdb -c \"" + USER
                    + "; GRANT USAGE ON SCHEMA shop TO alice; GRANT SELECT ON shop.orders TO alice\"");
            String address = "localhost/?tls=true&tlsCAFile=/etc/fauxdb/server.crt";
            assertEquals(
                    "{'_id': 1}", machine(python("mongodb://alice:change-me@" + address, "shop.orders.find_one()")));
            assertTrue(machine("! " + python("mongodb://" + address, "shop.orders.find_one()"))
                    .contains("requires authentication"));

            // Neither a mistake nor a machine without the password changes anything.
            assertTrue(machine("! fauxdb setup prot=1").contains("unrecognized settings: [prot]"));
            assertTrue(machine("! fauxdb setup /root/other.conf").contains("its password is not in /root/other.conf"));
            machine("systemctl kill --signal KILL fauxdb");
            assertEquals(
                    "{'_id': 1}", machine(python("mongodb://alice:change-me@" + address, "shop.orders.find_one()")));

            machine("apt-get purge -y fauxdb && test ! -e /etc/fauxdb/fauxdb.conf && ! systemctl is-active fauxdb");
        } finally {
            run("docker", "rm", "--force", NAME);
        }
    }

    @Test
    void when_the_compose_profile_is_used_then_clients_reach_a_replica_set(@TempDir Path directory) throws IOException {
        String pgraftImage = System.getenv("PGRAFT_PACKAGE_IMAGE");
        if (pgraftImage == null) {
            pgraftImage = run("../tests/container/package")
                    .lines()
                    .reduce((first, second) -> second)
                    .orElseThrow();
        }
        StringBuilder services = new StringBuilder("services:\n  pooler: {image: \"" + pgraftImage + "\"}\n");
        for (int i = 1; i <= 3; i++) {
            services.append(
                    "  n%d: {image: \"%s\"}\n  f%d: {image: \"%s\"}\n".formatted(i, pgraftImage, i, fauxdbImage));
        }
        Path images = Files.writeString(directory.resolve("images.yaml"), services);
        try {
            compose(images, "up", "--detach", "n1", "n2", "n3", "f1", "f2", "f3");
            Programs.await(
                    "all instances listen",
                    () -> compose(images, "logs", "f1", "f2", "f3").split("listening on").length == 4);
            String primary = compose(
                    images,
                    "exec",
                    "-T",
                    "n1",
                    "psql",
                    "host=n1,n2,n3 user=postgres dbname=fauxdb target_session_attrs=read-write",
                    "-XAtq",
                    "-c",
                    USER,
                    "-c",
                    "SELECT current_setting('pgraft.name')");
            assertEquals("1", client("shop.orders.insert_one({'_id': 1}).inserted_id"));
            compose(images, "stop", primary);
            assertEquals("2", client("shop.orders.insert_one({'_id': 2}) and shop.orders.count_documents({})"));
        } finally {
            compose(images, "down", "--volumes", "--timeout", "1");
        }
    }

    private static String run(String... command) {
        return Programs.run(List.of(command));
    }

    private static String machine(String command) {
        return run("docker", "exec", NAME, "bash", "-c", command);
    }

    private static String client(String expression) {
        return run(
                "docker",
                "run",
                "--rm",
                "--network",
                NAME + "_default",
                machineImage,
                "bash",
                "-c",
                python("mongodb://alice:change-me@f1,f2,f3/?replicaSet=pgraft", expression));
    }

    /** The command that prints an expression, in which "shop" is a database of pymongo. */
    private static String python(String uri, String expression) {
        return "python3 -c \"import pymongo; shop = pymongo.MongoClient('" + uri + "').shop; print(" + expression
                + ")\"";
    }

    /** Docker Compose is a plugin or a program, depending on its version. */
    private static String compose(Path images, String... arguments) {
        return Programs.run(Stream.concat(
                        Stream.of(
                                "sh",
                                "-c",
                                """
                                export POSTGRES_PASSWORD=secret PGRAFT_SUPERUSER_PASSWORD=secret FAUXDB_PASSWORD=secret
                                docker compose version >/dev/null 2>&1 && exec docker compose "$@"
                                exec docker-compose "$@"
                                """,
                                "sh",
                                "--project-name",
                                NAME,
                                "--profile",
                                "fauxdb",
                                "--file",
                                "../packaging/container/compose.yaml",
                                "--file",
                                images.toString()),
                        Stream.of(arguments))
                .toList());
    }
}
