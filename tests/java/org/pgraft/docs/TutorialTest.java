package org.pgraft.docs;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Executes every terminal block of the tutorial pages on the machine in its prompt, and compares the output. */
@Tag("cluster")
@Timeout(value = 15, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class TutorialTest {
    /** This test executes all commands of these pages. */
    static final Set<Path> PAGES = Set.of(Path.of("docs/tutorial.md"), Path.of("docs/get-started.md"));

    private static final Duration UNTIL = Duration.ofMinutes(1);

    @TempDir
    private Path shared;

    @Test
    void when_the_tutorial_is_executed_then_its_output_matches() throws Exception {
        execute(Path.of("docs/tutorial.md"), "pg_createcluster", "script");
    }

    @Test
    void when_the_get_started_page_is_executed_then_its_output_matches() throws Exception {
        execute(Path.of("docs/get-started.md"));
    }

    private void execute(Path path, String... programs) throws Exception {
        Document page = Document.read(path);
        List<Document.Block> blocks = Commands.of(page, TutorialTest.class);
        try (Machines machines = new Machines(shared, programs);
                Typist typist = new Typist(page, machines, UNTIL)) {
            machines.create(blocks.stream()
                    .flatMap(block -> Transcript.of(block, Typist.prompt(block)).stream())
                    .map(Transcript::machine)
                    .distinct()
                    .toList());
            for (Document.Block block : blocks) {
                typist.type(block);
            }
        }
    }
}
