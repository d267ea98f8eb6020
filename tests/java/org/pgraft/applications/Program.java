package org.pgraft.applications;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.pgraft.harness.Await;

/** A running application. It prints a number for each piece of work that has succeeded. */
record Program(String name, Process process, Path output, Path errorOutput) {
    /** The numbers so far. */
    List<String> numbers() throws IOException {
        String text = Files.readString(output);
        return text.substring(0, text.lastIndexOf('\n') + 1)
                .lines()
                .filter(line -> line.matches("\\d+"))
                .toList();
    }

    String errors() throws IOException {
        return Files.readString(errorOutput);
    }

    /** Waits until it has printed this many further numbers. */
    void awaitMore(int more) throws IOException, InterruptedException {
        int wanted = numbers().size() + more;
        Await.until(name + " continues; see " + errorOutput, () -> numbers().size() >= wanted || !process.isAlive());
        assertTrue(process.isAlive(), name + " has ended: " + errors());
    }
}
