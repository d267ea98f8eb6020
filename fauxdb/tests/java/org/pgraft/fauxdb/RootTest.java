package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.TestPostgres;

/** Commands give up root before they connect to a server, and can still use the private files of root. */
@EnabledIfSystemProperty(named = "user.name", matches = "root")
final class RootTest {
    @TempDir
    Path home;

    private List<String> shell(int port, String script) {
        return List.of(
                "env",
                "HOME=" + home,
                "PGHOST=127.0.0.1",
                "PGPORT=" + port,
                "PGUSER=admin",
                "sh",
                "-ec",
                "umask 077; " + script);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "run ~/settings",
                "check mongodb://127.0.0.1:$PGPORT",
                "check ~/dump mongodb://127.0.0.1:$PGPORT",
                "setup ~/settings",
                "user ~/settings alice <~/settings"
            })
    void when_root_runs_a_command_then_another_user_connects(String command) throws IOException {
        try (ServerSocket server = new ServerSocket(0, 10, InetAddress.getLoopbackAddress())) {
            int port = server.getLocalPort();
            Process process = new ProcessBuilder(shell(port, """
                cp -r bin sql target/lib target/fauxdb.jar ~
                mkdir ~/dump
                touch ~/dump/items.bson
                echo "postgres_url = jdbc:postgresql://127.0.0.1:$PGPORT/fauxdb" >~/settings
                exec ~/bin/fauxdb\s""" + command)).start();
            try {
                Programs.await("it connects", () -> !usersConnectedTo(port).isEmpty());
                assertFalse(usersConnectedTo(port).contains("0"));
            } finally {
                process.descendants().forEach(ProcessHandle::destroy);
                process.destroyForcibly().onExit().join();
            }
        }
    }

    private static List<String> usersConnectedTo(int port) {
        String owners = "cat /proc/net/tcp* | awk '$3 ~ /:%04X$/ && $4 == \"01\" { print $8 }'".formatted(port);
        return Programs.run(List.of("sh", "-c", owners)).lines().toList();
    }

    @Test
    void when_the_password_is_in_the_file_of_root_then_setup_uses_it() throws IOException {
        try (TestPostgres postgres = new TestPostgres("-c fsync=off")) {
            postgres.sql("CREATE ROLE admin LOGIN SUPERUSER PASSWORD 'secret'");
            String output = Programs.run(shell(
                    postgres.port(),
                    "echo '*:*:*:admin:secret' >~/.pgpass; bin/fauxdb setup ~/settings postgres_password=new"));
            assertTrue(output.contains("are ready"), output);
            assertEquals("root", Files.getOwner(home.resolve("settings")).getName());
        }
    }
}
