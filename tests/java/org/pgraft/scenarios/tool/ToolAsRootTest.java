package org.pgraft.scenarios.tool;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;
import org.pgraft.harness.Build;
import org.pgraft.harness.Command;
import org.pgraft.harness.Ports;
import org.pgraft.harness.Tool;

/** The user postgres attacks the commands of root. Most tests need the program, but no server. */
@Tag("cluster")
final class ToolAsRootTest {
    private static final int PATIENCE_MILLIS = 120_000;
    private static final String REQUESTS = "real/n1.pgraft/requests";
    private static final String NOT_NEEDED = "there is nothing to recover";

    @TempDir
    Path directory;

    @BeforeEach
    void createSandbox() {
        Assumptions.assumeTrue(System.getProperty("user.name").equals("root"), "the tests run as root");
        shell("""
            chmod 755 .
            mkdir -m 700 private sandbox
            echo work_mem=1MB >private/secret
            printf '%s\\n' bindir=$PWD/sandbox sockets=$PWD/sandbox 'node=n1 5433 7001' >sandbox/cluster.conf
            install /dev/null sandbox/psql
            chown -R postgres sandbox
            """);
    }

    @Test
    @Tag("ci")
    void when_root_watches_then_no_thread_keeps_root_and_postgres_cannot_attach() throws Exception {
        Process tool = start("exec pgraft watch --json --dir sandbox");
        try {
            assertTrue(tool.inputReader().readLine().contains("error"));
            assertRunsAs("postgres", tool);
            assertEquals(0, tool.descendants().count(), "this command needs no helper");
            assertContains(
                    shell("runuser -u postgres cat /proc/" + tool.pid() + "/environ || true"), "Permission denied");

            // As jcmd does. A JVM that does not open its socket for this request prints its threads instead.
            shell("install -o postgres /dev/null .attach_pid%1$d; kill -QUIT %1$d".formatted(tool.pid()));
            Path socket = Path.of("/tmp/.java_pid" + tool.pid());
            assertTrue(
                    tool.inputReader().lines().anyMatch(line -> line.contains("thread dump") || Files.exists(socket)));
            assertFalse(Files.exists(socket));
        } finally {
            tool.destroy();
        }
    }

    @Test
    @Tag("ci")
    void when_root_connects_to_another_machine_then_it_is_nobody_with_the_login_of_root() throws Exception {
        assertLogsInAs("nobody", "root", "pgraft status --dsn service=db");
    }

    @Test
    @Tag("ci")
    void when_root_sets_up_the_pooler_then_it_connects_as_postgres() throws Exception {
        assertLogsInAs(
                "postgres", "postgres", "pgraft pooler setup --user postgres --dir pooler --port 1 127.0.0.1:$port");
    }

    @Test
    @Tag("ci")
    void when_postgres_replaces_psql_then_it_gets_no_variable_and_no_open_file_of_root() throws Exception {
        replacePsql("echo \"token=$TOKEN\"; cat <&7; true");
        String output = shell("TOKEN=secret pgraft sandbox psql --dir sandbox n1 7<private/secret");
        assertContains(output, "token=\n");
        assertFalse(output.contains("work_mem"), output);
    }

    @Test
    @Tag("ci")
    void when_postgres_replaces_psql_then_it_gets_the_input_but_not_the_terminal_of_root() throws Exception {
        replacePsql("read -r line; echo \"got $line\"; ps -o tty= $$; ls -l /proc/$$/fd; exit 7");
        for (String ending : List.of("", "| cat")) {
            String output = shell("echo text | script -qec 'tty >terminal; exec pgraft sandbox psql --dir sandbox n1 "
                    + ending + "' /dev/null || echo status $?");
            assertContains(output, "got text");
            assertEquals(ending.isEmpty(), output.contains("status 7"), output);
            assertFalse(output.contains(shell("cut -c 6- terminal") + "\r"), output);
        }
    }

    @Test
    @Tag("ci")
    void when_postgres_links_to_files_of_root_then_they_are_neither_read_nor_changed() {
        shell("mkdir private/empty; runuser -u postgres -- ln -s ../private sandbox/link");
        String before = shell("ls -lR private");
        for (String command : List.of(
                "config set --dir sandbox --file pg_hba.conf=sandbox/link/secret",
                "pooler setup --dir sandbox/link/empty --yes 127.0.0.1:1")) {
            assertContains(shell("! pgraft " + command), "the user postgres can change " + directory + "/sandbox");
        }
        shell("! pgraft sandbox init --dir sandbox/link/empty");
        shell("! pgraft container-setup sandbox/link/empty sandbox/link/empty n1 n1 orders");
        assertEquals(before, shell("ls -lR private"));
    }

    @Test
    @Tag("ci")
    void when_postgres_links_to_the_sandbox_of_another_user_then_root_does_not_become_that_user() throws Exception {
        replacePsql("id -un");
        shell("cp -a sandbox other; chown -R nobody other");
        shell("sed -i s,/sandbox,/other, other/cluster.conf; ln -s ../other sandbox/link");
        assertContains(shell("! pgraft sandbox psql --dir sandbox/link n1"), "Choose another directory");
        assertEquals("nobody", shell("pgraft sandbox psql --dir other n1"));
    }

    @Test
    void when_postgres_names_a_library_as_the_key_of_the_members_then_root_refuses_it() throws Exception {
        createServer("--set pgraft.replication_options=sslkey=/planted.so:key");
        try {
            shell("pgraft sandbox start --dir real");
            assertContains(shell("! pgraft restore --check --latest --dir real"), "root does not use an SSL engine");
        } finally {
            shell("pgraft sandbox destroy --yes --dir real");
        }
    }

    @Test
    void when_the_group_may_read_the_data_then_only_root_and_postgres_reach_the_engine() throws Exception {
        String recover = "pgraft recover --yes --pgdata real/n1";
        String inGroup = "setpriv --reuid nobody --regid postgres --clear-groups ";
        createServer("");
        try {
            shell("chmod 755 real; chmod -R g+rX real/n1; pgraft sandbox start --dir real");
            shell("chmod g+rX real/n1.pgraft");
            // Without sessions, only the engine can give this answer.
            shell("cd real/n1; echo 'local all all reject' >pg_hba.conf; kill -HUP $(head -n 1 postmaster.pid)");
            Await.until(
                    "sessions fail",
                    () -> shell("! pgraft status --pgdata real/n1").contains("rejects"));
            assertContains(shell("! " + recover), NOT_NEEDED);
            assertContains(shell("! runuser -u postgres -- " + recover), NOT_NEEDED);

            assertContains(shell(inGroup + "ls real/n1.pgraft"), "requests");
            assertContains(shell("! " + inGroup + recover), "the server belongs to the user postgres");
            for (String access : List.of("ls " + REQUESTS, "touch " + REQUESTS + "/forged.sent")) {
                assertContains(shell("! " + inGroup + access), "Permission denied");
            }
        } finally {
            shell("pgraft sandbox destroy --yes --dir real");
        }
    }

    @Test
    void when_postgres_poses_as_the_engine_then_it_gets_neither_files_nor_the_terminal_of_root() throws Exception {
        createServer("");
        try {
            shell("""
                pgraft sandbox start --dir real
                echo "pgraft.data_dir = '$PWD/sandbox'" >>real/n1/postgresql.auto.conf
                ln -s ../private sandbox/requests
                """);
            String before = shell("ls -ld --full-time private");
            shell("! pgraft recover --yes --pgdata real/n1");
            assertEquals(before, shell("ls -ld --full-time private"));

            shell("""
                rm sandbox/requests
                install -d -o postgres sandbox/requests
                printf '%s\\n' sqlstate=XX000 message=of-root >private/answer
                printf 'rows=2\\n0.state=chosen\\n0.name=n1\\n1.state=lost\\n1.name=\\033]0;title\\n' >sandbox/answer
                """);
            String secret = recoverWithAnswer("private/answer");
            assertContains(secret, ".answered");
            assertFalse(secret.contains("of-root"), secret);
            String question = recoverWithAnswer("sandbox/answer");
            assertContains(question, "Continue without");
            assertFalse(question.contains("\033]"), question);
        } finally {
            shell("pgraft sandbox destroy --yes --dir real");
        }
    }

    /** Answers the request of the command with a link to a file, and returns what the terminal shows. */
    private String recoverWithAnswer(String file) {
        return shell("answer=$PWD/" + file + "\n" + """
            timeout 100 sh -ec '
              until sent=$(ls sandbox/requests/*.sent 2>/dev/null); do sleep 0.1; done
              ln -s "$0" "${sent%.sent}.answered"
              rm "$sent"' "$answer" &
            echo no | script -qec 'pgraft recover --pgdata real/n1' /dev/null || wait
            """);
    }

    /** Creates the sandbox "real" with the server n1, and does not start it. */
    private void createServer(String options) {
        shell("pgraft sandbox init --dir real --nodes 1 --failover --port " + Ports.take() + " --peer-port "
                + Ports.take() + " --pg-config " + Build.plain().binaries() + "/pg_config " + options);
    }

    @Test
    @Tag("ci")
    void when_the_file_is_a_pipe_then_root_can_read_it() {
        assertContains(shell("! echo | pgraft config set --dir sandbox --file work_mem=/dev/stdin"), "is empty");
    }

    /** Acts as a server that asks for the password, which only root can read. */
    private void assertLogsInAs(String user, String role, String command) throws Exception {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            server.setSoTimeout(PATIENCE_MILLIS);
            Process tool = start("port=" + server.getLocalPort() + "\n" + """
                umask 077
                unset PGUSER PGPASSWORD
                export HOME=$PWD/private PGSSLMODE=disable PGGSSENCMODE=disable
                printf '%s\\n' [db] host=127.0.0.1 port=$port >~/.pg_service.conf
                echo '*:*:*:*:of-root' >~/.pgpass
                """ + "exec " + command);
            try (Socket client = server.accept()) {
                DataInputStream in = new DataInputStream(client.getInputStream());
                assertContains(message(in), "user\0" + role + "\0");
                client.getOutputStream().write(new byte[] {'R', 0, 0, 0, 8, 0, 0, 0, 3});
                assertEquals('p', in.read());
                assertEquals("of-root\0", message(in));
                assertRunsAs(user, tool);
            } finally {
                tool.destroy();
            }
        }
    }

    private static String message(DataInputStream in) throws IOException {
        return new String(in.readNBytes(in.readInt() - Integer.BYTES), StandardCharsets.UTF_8);
    }

    /** Compares the real, effective and saved ids, the groups and the capabilities of all threads. */
    private void assertRunsAs(String user, Process tool) {
        String identity = "grep -shE '^(Uid|Gid|Groups|CapPrm):' ";
        String actual = shell(identity + "/proc/" + tool.pid() + "/task/*/status | sort -u");
        assertEquals(shell("runuser -u " + user + " -- " + identity + "/proc/self/status | sort"), actual);
    }

    private static void assertContains(String text, String part) {
        assertTrue(text.contains(part), text);
    }

    private void replacePsql(String script) throws IOException {
        Files.writeString(directory.resolve("sandbox/psql"), "#!/bin/sh\n" + script + "\n");
    }

    private List<String> command(String script) {
        return List.of("sh", "-ec", "cd \"$0\"; PATH=${1%/*}:$PATH\n" + script, directory.toString(), Tool.PROGRAM);
    }

    private String shell(String script) {
        return Command.run(command(script)).orFail(script).text().strip();
    }

    private Process start(String script) throws IOException {
        return new ProcessBuilder(command(script)).redirectErrorStream(true).start();
    }
}
