package org.pgraft.shared.os;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.harness.Await;

/** A program can be silent for long, but must make progress. */
final class ProgramTest {
    private static int run(String script) throws IOException, InterruptedException {
        return Program.shell(script).silentForAtMost(Duration.ofMillis(500)).run();
    }

    @Test
    void when_a_silent_program_works_then_it_may_finish() throws Exception {
        assertEquals(3, run("for i in $(seq 40); do sleep 0.05; done; exit 3"));
    }

    @Test
    void when_a_program_only_waits_then_it_is_ended() {
        assertThrows(IOException.class, () -> run("exec sleep 1000"));
    }

    @Test
    void when_a_connection_string_has_passwords_then_they_are_no_arguments() throws Exception {
        final List<String> output = new CopyOnWriteArrayList<>();
        final String script =
                "printf '%s\\n' \"$1\" \"$PGPASSWORD\" $PGSERVICEFILE; stat -c %a $PGSERVICEFILE; cat $PGSERVICEFILE";
        final String connection = "password=old user='password=a' password = 'b \\' \\\\'sslpassword=c\\ d host=e";
        Program.of("sh", "-c", script, "sh", "--source-server=" + connection).runOrFail(output::add);
        assertFalse(Files.exists(Path.of(output.remove(2))));
        assertEquals(
                List.of("--source-server=user='password=a'  host=e", "b ' \\", "600", "[pgraft]", "sslpassword=c d"),
                output);
        assertThrows(
                IOException.class,
                () -> Program.of("true", "--dbname=password='open").run());
    }

    /** The output shows what the program has done. */
    @Test
    void when_the_caller_is_interrupted_then_it_receives_the_remaining_output(@TempDir Path directory)
            throws Exception {
        final List<String> output = new CopyOnWriteArrayList<>();
        final String script = "cd " + directory + "; echo first; touch started; exec sleep 1000";
        final Thread caller = new Thread(() -> assertThrows(
                InterruptedException.class, () -> Program.of("sh", "-c", script).run(output::add)));
        caller.start();
        Await.until("the program runs", () -> Files.exists(directory.resolve("started")));
        caller.interrupt();
        caller.join();
        assertEquals(List.of("first"), output);
    }

    @Test
    void when_a_program_hangs_in_the_middle_of_a_line_then_it_is_ended() {
        assertThrows(IOException.class, () -> run("printf begun; exec sleep 30"));
    }

    @Test
    void when_the_time_limit_expires_then_a_program_with_endless_output_is_ended() {
        Program endless = Program.of("yes").within(Duration.ofMillis(100));
        assertThrows(Program.TimeLimitException.class, endless::run);
    }

    @Test
    void when_the_output_is_long_then_all_of_it_is_received() throws Exception {
        assertEquals(50_000, Program.of("seq", 50_000).lines().size());
    }

    @Test
    void when_variables_are_not_inherited_then_the_program_has_only_its_own() throws Exception {
        Program env = Program.of("env").with("HOME", "/other").without(name -> true);
        assertEquals(Set.of("HOME=/other", "LC_ALL=C"), Set.copyOf(env.lines()));
        assertEquals(List.of("HOME=/other"), env.withInheritedLocale().lines());
    }

    @Test
    void when_a_program_has_its_own_session_then_its_results_are_still_captured() throws Exception {
        String script = "[ $(cut -d ' ' -f 6 /proc/$$/stat) = $$ ] && pwd; echo failed >&2; exit 3";
        assertEquals(
                new Program.Captured(3, "/", "failed"),
                Program.shell(script).in(Path.of("/")).inOwnSession().capture());
    }

    @Test
    void when_the_output_is_data_then_the_standard_error_follows_only_after_a_failure() throws Exception {
        String script = "seq 100000 >&2; echo row; echo ERROR: refused >&2; exit $0";

        assertEquals(List.of("row"), Program.shell(script, 0).withoutWarnings().lines());
        IOException failure = assertThrows(
                IOException.class,
                () -> Program.shell(script, 1).withoutWarnings().runOrFail());
        assertEquals("ERROR: refused", failure.getMessage());
        assertThrows(
                IOException.class,
                () -> Program.shell("exec yes >&2").withoutWarnings().run());
    }

    /** The postmaster of a container would inherit an orphan, and take its end for a crash. */
    @Test
    void when_nested_programs_are_ended_then_none_becomes_an_orphan(@TempDir Path directory) throws Exception {
        final String script = """
                cd %s
                perl -e '$| = 1; open(CHILD, "touch started; exec sleep 1000 |"); <CHILD>; print "reaping\\n"; wait'
                true
                """.formatted(directory);
        final List<String> output = new CopyOnWriteArrayList<>();
        final Thread caller = new Thread(() -> assertThrows(
                InterruptedException.class, () -> Program.of("sh", "-c", script).run(output::add)));
        caller.start();
        Await.until("the program runs", () -> Files.exists(directory.resolve("started")));
        caller.interrupt();
        caller.join();
        assertTrue(output.contains("reaping"), output::toString);
    }

    /** For example, a restore_command that tries a second archive, or the same one again. */
    @ParameterizedTest
    @ValueSource(strings = {"hang || hang || hang; true", "until hang; do :; done"})
    void when_a_script_continues_after_its_program_was_ended_then_none_remains(String commands, @TempDir Path directory)
            throws Exception {
        final Path started = directory.resolve("started");
        final Program script =
                Program.shell("hang() { sh -c 'echo $$ >> \"$0\"; exec sleep 200' \"$0\"; }; " + commands, started);
        final Thread caller = new Thread(() -> assertThrows(InterruptedException.class, script::run));
        caller.start();
        Await.until("the program runs", () -> Files.exists(started));
        caller.interrupt();
        caller.join();
        for (String pid : Files.readAllLines(started)) {
            Await.until(
                    pid + " has ended",
                    () -> ProcessHandle.of(Long.parseLong(pid))
                            .flatMap(process -> process.info().command())
                            .isEmpty());
        }
    }
}
