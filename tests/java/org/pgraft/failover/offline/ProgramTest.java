package org.pgraft.failover.offline;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Await;

/** A program can be silent for long, but must make progress. */
final class ProgramTest {
    private static int run(String script) throws IOException, InterruptedException {
        return Program.run(List.of("sh", "-c", script), line -> {}, TimeUnit.MILLISECONDS.toNanos(500));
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
        Program.runOrFail(List.of("sh", "-c", script, "sh", "--source-server=" + connection), output::add);
        assertFalse(Files.exists(Path.of(output.remove(2))));
        assertEquals(
                List.of("--source-server=user='password=a'  host=e", "b ' \\", "600", "[pgraft]", "sslpassword=c d"),
                output);
        assertThrows(IOException.class, () -> Program.run(List.of("true", "--dbname=password='open"), line -> {}));
    }

    /** The output shows what the program has done. */
    @Test
    void when_the_caller_is_interrupted_then_it_receives_the_remaining_output(@TempDir Path directory)
            throws Exception {
        final List<String> output = new CopyOnWriteArrayList<>();
        final String script = "cd " + directory + "; echo first; touch started; exec sleep 1000";
        final Thread caller = new Thread(() -> assertThrows(
                InterruptedException.class,
                () -> Program.run(List.of("sh", "-c", script), output::add, TimeUnit.MINUTES.toNanos(1))));
        caller.start();
        Await.until("the program runs", () -> Files.exists(directory.resolve("started")));
        caller.interrupt();
        caller.join();
        assertEquals(List.of("first"), output);
    }

    @Test
    void when_a_program_hangs_in_the_middle_of_a_line_then_it_is_ended() {
        assertThrows(
                IOException.class,
                () -> Program.run(List.of("sh", "-c", "printf begun; exec sleep 30"), line -> {}, 200_000_000L));
    }
}
