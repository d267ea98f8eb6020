package org.pgraft.scenarios.tool;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.pgraft.scenarios.MachinesFixture.assertContains;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;
import org.pgraft.harness.Command;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Output;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;

/** {@code pgraft config} and {@code pgraft restart}. */
final class ConfigToolTest extends ClusterTest {
    @TempDir
    Path directory;

    private FailoverCluster database;
    private Tool tool;

    @BeforeEach
    void start() throws Exception {
        database = FailoverCluster.started(Map.of());
        closeAfterTest(database.cluster());
        tool = Tool.through(database.standbys().get(0));
    }

    @Test
    void when_an_operator_changes_the_configuration_then_the_commands_show_what_happens() throws Exception {
        assertContains(tool.error(1, ".message", "config", "set", "jit=off", "work_mem=much"), "work_mem");
        Path secret = Files.writeString(directory.resolve("secret"), "true 'a\\b' = c\n");
        assertEquals(
                "stored version 1 of the configuration",
                tool.text("config", "set", "Work_Mem=7MB", "--file", "archive_command=" + secret));
        assertEquals("work_mem = '7MB'", tool.text("config", "show", "work_mem"));

        tool.text("config", "set", "pg_hba.conf=host a a all md5");
        assertEquals(
                "[\"+ pg_hba.conf: host b b all md5\"]",
                tool.json(
                        ".difference",
                        "config",
                        "set",
                        "--append",
                        "pg_hba.conf=host a  a all md5",
                        "pg_hba.conf=host b b all md5"));
        assertContains(tool.error(2, ".message", "config", "set", "--file", "pg_hba.conf=/dev/null"), "is empty");
        assertContains(tool.text("config", "set", "pg_hba.conf=host b b all md5"), "- pg_hba.conf: host a a all md5");

        String refused = edit("sed -i -e s/7MB/much/ -e '1a jit = off'").text().strip();
        assertContains(refused, "invalid value", "Your text is kept");
        assertContains(
                edit("sed -i s/much/8MB/", refused.substring(refused.lastIndexOf(' ') + 1))
                        .orFail("edit")
                        .text(),
                "+ jit = 'off'",
                "- work_mem = '7MB'",
                "+ work_mem = '8MB'");
        assertEquals("true 'a\\b' = c", tool.json(".settings.archive_command", "config", "show"));
        String otherChange = Tool.PROGRAM + " config reset jit '" + String.join("' '", tool.options()) + "'";
        assertContains(edit(otherChange + "; sed -i s/8MB/9MB/").text(), "has version 6, not 5", "Your text is kept");
        assertContains(tool.text("config", "revert", "1"), "+ work_mem = '7MB'", "stored version 7");
        assertContains(tool.text("config", "history"), "version 6, ", "by postgres\n  - jit = 'off'");
        assertEquals(
                "config history number",
                tool.json(".command + \" \" + (.history[0].changed_at | fromdate | type)", "config", "history"));

        assertContains(
                tool.text("config", "set", "max_files_per_process=900"),
                "needs a restart on n1, n2, n3",
                "Run pgraft restart --pending.");
        assertContains(tool.text("config", "show"), "'900'  # n1, n2, n3: '1000' until a restart");
        Await.until("the status shows it", () -> tool.text("status").contains("a restart is pending on n1, n2, n3"));
        assertContains(
                tool.text("restart", "--pending"),
                "n1 has restarted",
                "n2 has restarted",
                "n3 has restarted",
                "has finished");
        for (TestNode node : database.nodes()) {
            assertEquals("900", node.text("SHOW max_files_per_process"));
        }
        assertEquals("[]", tool.json(".restarted", "restart", "--pending"));
    }

    @Test
    void when_a_restart_is_canceled_or_the_command_ends_then_it_reports_the_truth() throws Exception {
        TestNode primary = database.primary();
        tool = Tool.through(primary);
        CompletableFuture<Output> first = CompletableFuture.supplyAsync(() -> tool.run("restart"));
        Await.until("it is canceled", () -> primary.truth("SELECT pgraft_restart_cancel()"));
        assertEquals(1, first.get().status());
        assertContains(first.get().text(), "has ended without", "It was canceled");
        assertEquals("false", tool.json(".canceled", "restart", "--cancel"));

        database.awaitStreaming();
        List<String> command = new ArrayList<>(List.of(Tool.PROGRAM, "restart"));
        command.addAll(tool.options());
        database.awaitRecordedQuorum();
        Process killed = new ProcessBuilder(command).start();
        Await.until(
                "a restart has begun", () -> primary.number("SELECT count(restart) FROM pgraft.failover_status") > 0);
        killed.destroyForcibly().waitFor();
        assertContains(tool.text("restart"), "already in progress", primary.name() + " has restarted", "has finished");
    }

    private Output edit(String editor, String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                "env",
                "VISUAL=" + editor,
                "PGRAFT_JAVA_OPTIONS=-Djava.io.tmpdir=" + directory,
                Tool.PROGRAM,
                "config",
                "edit",
                "--yes"));
        command.addAll(List.of(arguments));
        command.addAll(tool.options());
        return Command.run(command);
    }
}
