package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Command;
import org.pgraft.harness.Output;

/** "make check" on a machine where it cannot install packages. */
final class MissingPackagesTest {
    @Test
    void when_programs_cannot_be_installed_then_they_are_named_before_the_build(
            @TempDir Path programs, @TempDir Path copy) {
        // The original script would delete the results of the run to which this test belongs.
        String script = """
            ln -s /usr/bin/* "$1"
            rm -f "$1/apt-get" "$1/make" "$1/jq"
            cd "$2"
            cp -r --parents scripts tests/check "$3"
            PATH=$1 exec "$3/tests/check"
            """;
        String sources = Path.of("").toAbsolutePath().toString();

        Output output = Command.run(List.of("sh", "-ec", script, "sh", programs.toString(), sources, copy.toString()));

        assertEquals(1, output.status(), output::text);
        assertTrue(output.text().lines().anyMatch(line -> line.matches("missing: .*GNU make.*jq.*")), output::text);
        assertTrue(output.text().contains("install the missing programs yourself"), output::text);
        assertFalse(output.text().contains("==== build"), output::text);
    }
}
