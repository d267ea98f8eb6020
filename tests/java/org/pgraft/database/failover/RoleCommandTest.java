package org.pgraft.database.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;

/** Runs real commands, without a server. */
final class RoleCommandTest {
    private static final long HOUR_MILLIS = 3_600_000;

    @TempDir
    private Path directory;

    private final BlockingQueue<String> failures = new LinkedBlockingQueue<>();

    /** Each call has its own instance, as after a restart of the worker. */
    private void start(String script, boolean isPrimary, String primary, long limitMillis) {
        String command = "cd '" + directory + "'; run() { " + script + "; }; run";
        new RoleCommand(directory, failures::add)
                .start(new RoleCall(command, isPrimary, primary), limitMillis)
                .join();
    }

    private String failure() throws InterruptedException {
        return Await.value("a failure is reported", failures::poll, found -> true);
    }

    private List<String> lines(String file) throws IOException {
        return Files.readAllLines(directory.resolve(file));
    }

    /** A process that has ended has no command line, also while it waits for its parent. */
    private static boolean isRunning(String pid) {
        return ProcessHandle.of(Long.parseLong(pid))
                .flatMap(process -> process.info().command())
                .isPresent();
    }

    @Test
    void when_the_role_changes_while_the_command_runs_then_it_runs_afterwards_with_the_latest_role() throws Exception {
        String script =
                "echo begin $* >>calls; while [ -e hold ]; do sleep 0.05; done; echo end $* >>calls; [ $2 != n4 ]";
        Files.createFile(directory.resolve("hold"));
        start(script, true, "n1", HOUR_MILLIS);
        Await.until("the command runs", () -> !lines("calls").isEmpty());
        start(script, false, "n2", HOUR_MILLIS);
        start(script, false, "n3", HOUR_MILLIS);
        start(script, false, "n4", HOUR_MILLIS);
        Files.delete(directory.resolve("hold"));

        assertEquals("role standby: exit status 1", failure());
        Await.until(
                "all calls have ended",
                () -> ProcessHandle.current()
                        .children()
                        .noneMatch(
                                child -> child.info().commandLine().orElse("").contains(directory.toString())));
        assertEquals(
                List.of("begin primary n1", "end primary n1", "begin standby n4", "end standby n4"), lines("calls"));
    }

    @Test
    void when_a_signal_ends_the_process_before_it_is_detached_then_the_command_still_runs() throws Exception {
        String killedOnce = "mkdir \"$0/killed\" 2>/dev/null && kill $$; exec \"$@\"";
        new RoleCommand(
                        program -> program.through("sh", "-c", killedOnce, directory.toString()),
                        directory,
                        failures::add)
                .start(new RoleCall("false", false, ""), HOUR_MILLIS)
                .join();

        assertEquals("role standby: exit status 1", failure());
    }

    @Test
    void when_a_name_has_special_characters_then_the_shell_does_not_interpret_them() throws Exception {
        String name = "$(id);`id`'\"*\\%s";
        start("printf '%s\\n' $# \"$@\"; exit 3", false, name, HOUR_MILLIS);
        assertEquals("role standby: exit status 3; output: 2 standby " + name, failure());
    }

    @Test
    void when_a_command_fails_with_much_output_then_its_end_is_reported() throws Exception {
        start("seq 100000; echo reason >&2; exit 1", true, "n1", HOUR_MILLIS);
        String failure = failure();
        assertTrue(failure.endsWith("99999 100000 reason") && failure.length() < 2100, failure);
    }

    @Test
    void when_the_time_limit_is_reached_then_the_command_and_its_children_are_killed() throws Exception {
        // On a busy machine, the limit can be reached before the command has started its child.
        String failure = Await.value(
                "the command is killed after its start",
                () -> {
                    start("trap '' TERM; sleep 600 & echo $!; wait", true, "n1", 300);
                    return failure();
                },
                found -> found.contains("output"));

        assertTrue(failure.startsWith("role primary: it was killed; the time limit is 0.3 s; output: "), failure);
        Await.until("the child has ended", () -> !isRunning(failure.replaceFirst(".* ", "")));
    }

    @Test
    void when_a_command_starts_a_job_then_the_job_continues_and_the_next_command_runs() throws Exception {
        start("setsid --fork sh -c 'echo $$ >job; exec sleep 600' >/dev/null 2>&1", true, "n1", HOUR_MILLIS);
        String job = Await.value("the job runs", () -> lines("job").get(0), found -> true);
        try {
            start("exit 1", false, "", HOUR_MILLIS);
            assertEquals("role standby: exit status 1", failure());
            assertTrue(isRunning(job));
        } finally {
            ProcessHandle.of(Long.parseLong(job)).ifPresent(ProcessHandle::destroy);
        }
    }
}
