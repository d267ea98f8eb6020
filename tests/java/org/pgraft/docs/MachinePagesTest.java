package org.pgraft.docs;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Executes the commands of the how-to guides, and of other blocks with a machine in their notes. Each page has its own
 * machines, on which tests/docs/servers creates the servers. The note "new machines" begins another part of a page.
 */
@Tag("cluster")
@Timeout(value = 9, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class MachinePagesTest {
    /** This test executes all commands of these pages. */
    static final Path GUIDES = Path.of("docs/how-to");

    private static final Duration UNTIL = Duration.ofMinutes(1);

    /** Programs that only some pages need. */
    private static final Map<Path, List<String>> MORE_PROGRAMS = Map.of(
            GUIDES.resolve("load-balancers.md"),
            List.of("haproxy", "sudo", "arping"),
            GUIDES.resolve("monitoring.md"),
            List.of("prometheus", "promtool"),
            GUIDES.resolve("pooler.md"),
            List.of("pgbouncer"),
            GUIDES.resolve("move-to-pgraft.md"),
            List.of("patroni", "etcd", "haproxy", "pgbackrest"),
            GUIDES.resolve("set-up-failover.md"),
            List.of("pg_createcluster"),
            GUIDES.resolve("back-up-the-database.md"),
            List.of("pgbackrest"));

    /** Parts of the names of the pages to test, with commas between them; empty for all. */
    private static final String PAGE = System.getProperty("pgraft.docs.page", "");

    @TempDir
    private Path shared;

    /** Blocks that run on the same machines. */
    record Part(Path page, int number) {
        @Override
        public String toString() {
            return page + ", part " + (number + 1);
        }
    }

    static Stream<Part> parts() {
        return Document.all().stream()
                .filter(page -> Stream.of(PAGE.split(",")).anyMatch(page.path().toString()::contains))
                .flatMap(page -> IntStream.range(0, split(page).size()).mapToObj(i -> new Part(page.path(), i)));
    }

    private static List<List<Document.Block>> split(Document page) {
        List<List<Document.Block>> parts = new ArrayList<>();
        for (Document.Block block : Commands.of(page, MachinePagesTest.class)) {
            if (parts.isEmpty() || block.has("new machines")) {
                parts.add(new ArrayList<>());
            }
            parts.getLast().add(block);
        }
        return parts;
    }

    @ParameterizedTest
    @MethodSource("parts")
    void when_the_commands_of_a_page_are_executed_then_their_output_matches(Part part) throws Exception {
        Document document = Document.read(part.page());
        List<Document.Block> blocks = split(document).get(part.number());
        List<String> programs = new ArrayList<>(List.of("curl", "jq", "openssl", "script"));
        programs.addAll(MORE_PROGRAMS.getOrDefault(part.page(), List.of()));
        try (Machines machines = new Machines(shared, programs.toArray(String[]::new));
                Typist typist = new Typist(document, machines, UNTIL)) {
            for (Document.Block block : blocks) {
                typist.type(block);
            }
        }
    }
}
