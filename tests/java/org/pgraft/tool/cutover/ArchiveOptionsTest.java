package org.pgraft.tool.cutover;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.harness.Command;
import org.pgraft.harness.Output;

/** The command that chooses the place in the WAL archive. */
class ArchiveOptionsTest {
    @TempDir
    Path data;

    private Output run(String command) {
        return Command.run(List.of("env", "--chdir=" + data, "sh", "-c", command));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "echo %p '%f' %%",
                "echo \"it's\" 'a  b' \\' $((1 + 1)) # comment",
                "echo 'a'\\''b'; exit 3;",
                "echo \"';; ?*) eval '\""
            })
    void when_a_command_is_one_of_the_two_then_it_works_as_alone_and_can_be_extracted(String command)
            throws IOException {
        String asNew = ArchiveOptions.choice(18, command, "echo 'other'");
        String asOld = ArchiveOptions.choice(18, "echo 'other'", command);
        Files.writeString(data.resolve("PG_VERSION"), "17\n");
        assertEquals(run(command), run(asOld));
        Files.writeString(data.resolve("PG_VERSION"), "18\n");
        assertEquals(run(command), run(asNew));

        assertEquals(command, ArchiveOptions.select(asOld, 17));
        assertEquals(command, ArchiveOptions.select(asNew, 18));
        assertEquals(command, ArchiveOptions.select(command, 18));
    }

    @Test
    void when_the_release_cannot_be_read_then_nothing_counts_as_archived() {
        assertEquals(1, run(ArchiveOptions.choice(18, "true", "true")).status());
    }
}
