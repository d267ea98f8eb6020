package org.pgraft.tool.machine;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Only {@link Programs} keeps the environment and the terminal of root from other programs. */
final class ProgramsTest {
    @Test
    void when_a_command_runs_a_program_then_it_does_not_use_the_shared_runners() throws IOException {
        Pattern runner = Pattern.compile("shared\\.(os\\.Program|postgres\\.(Psql|Release));|ControlData\\.read\\(");
        List<String> users = new ArrayList<>();
        try (Stream<Path> files = Files.walk(Path.of("java/org/pgraft/tool"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                if (runner.matcher(Files.readString(file)).find()) {
                    users.add(file.getFileName().toString());
                }
            }
        }
        assertEquals(List.of("Programs.java"), users);
    }
}
