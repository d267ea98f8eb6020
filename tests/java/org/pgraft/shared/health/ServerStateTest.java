package org.pgraft.shared.health;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** SQL, C, the documentation and the alerts use the words of {@link ServerState}. */
final class ServerStateTest {
    private static final Set<String> WORDS = Stream.of(ServerState.values())
            .filter(state -> state != ServerState.UNKNOWN)
            .map(ServerState::word)
            .collect(Collectors.toSet());

    /** Returns the first groups of all matches in a file. */
    private static Set<String> found(String file, String pattern) throws IOException {
        return Pattern.compile(pattern)
                .matcher(Files.readString(Path.of(file)))
                .results()
                .map(match -> match.group(1))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    @Test
    void when_a_state_exists_then_sql_and_the_reference_describe_it() throws IOException {
        final String comment = found("sql/failover.sql", "COLUMN pgraft\\.failover_status\\.state IS\\s+'([^;]+)';")
                .iterator()
                .next()
                .replaceAll("'\\s+'", "");
        assertEquals(WORDS, Set.of(comment.split(", | or ")));
        final String reference = found("docs/reference/sql.md", "(?s)\\| `state` \\| Meaning \\|\\n(.*?)\\n\\n")
                .iterator()
                .next();
        assertEquals(
                WORDS,
                Pattern.compile("(?m)^\\| `(\\w+)`")
                        .matcher(reference)
                        .results()
                        .map(row -> row.group(1))
                        .collect(Collectors.toSet()));
    }

    @Test
    void when_a_program_compares_a_state_then_it_exists() throws IOException {
        final Set<String> inC = found("native/shmem/protocol.h", "PGRAFT_STATE_\\w+\\s+\"(\\w+)\"");
        assertTrue(inC.size() == 2 && WORDS.containsAll(inC), inC::toString);
        final Set<String> inAlerts =
                found("docs/monitoring/alerts.yml", "pgraft_server_state\\{[^}]*state=~?\"([^\"]+)\"").stream()
                        .flatMap(words -> Stream.of(words.split("\\|")))
                        .collect(Collectors.toSet());
        assertTrue(!inAlerts.isEmpty() && WORDS.containsAll(inAlerts), inAlerts::toString);
    }

    @Test
    void when_a_later_version_sends_another_word_then_the_state_is_unknown() {
        for (ServerState state : ServerState.values()) {
            assertEquals(state, ServerState.of(state.word()));
        }
        assertEquals(ServerState.UNKNOWN, ServerState.of("hibernating"));
        assertEquals("", ServerState.UNKNOWN.word());
    }
}
