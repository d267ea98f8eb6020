package org.pgraft.docs;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Executes the commands of the how-to guides, and of other blocks with a machine in their notes. Each page has its own
 * machines, on which tests/docs/servers creates the servers.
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
            List.of("haproxy"),
            GUIDES.resolve("monitoring.md"),
            List.of("prometheus", "promtool"),
            GUIDES.resolve("pooler.md"),
            List.of("pgbouncer"),
            GUIDES.resolve("move-from-patroni.md"),
            List.of("patroni", "etcd", "haproxy"),
            GUIDES.resolve("move-from-streaming-replication.md"),
            List.of("pgbackrest"),
            GUIDES.resolve("pgbackrest.md"),
            List.of("pgbackrest"),
            GUIDES.resolve("virtual-ip.md"),
            List.of("sudo", "arping"));

    /** Parts of the names of the pages to test, with commas between them; empty for all. */
    private static final String PAGE = System.getProperty("pgraft.docs.page", "");

    @TempDir
    private Path shared;

    static List<Path> pages() {
        return Document.all().stream()
                .filter(page -> !Commands.of(page, MachinePagesTest.class).isEmpty())
                .map(Document::path)
                .filter(path -> Stream.of(PAGE.split(",")).anyMatch(path.toString()::contains))
                .toList();
    }

    @ParameterizedTest
    @MethodSource("pages")
    void when_the_commands_of_a_page_are_executed_then_their_output_matches(Path page) throws Exception {
        Document document = Document.read(page);
        List<Document.Block> blocks = Commands.of(document, MachinePagesTest.class);
        List<String> programs = new ArrayList<>(List.of("curl", "jq", "openssl", "script"));
        programs.addAll(MORE_PROGRAMS.getOrDefault(page, List.of()));
        try (Machines machines = new Machines(shared, programs.toArray(String[]::new));
                Typist typist = new Typist(document, machines, UNTIL)) {
            for (Document.Block block : blocks) {
                typist.type(block);
            }
        }
    }
}
