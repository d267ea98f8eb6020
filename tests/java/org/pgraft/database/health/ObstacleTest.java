package org.pgraft.database.health;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.pgraft.database.localserver.PostgresServer;
import org.pgraft.database.rules.ServerReport.Fault;

/** The rules for all causes and hints. */
final class ObstacleTest {
    private static final Pattern CALL = Pattern.compile("pgraft_\\w+(?=\\()");

    @Test
    void when_a_cause_ends_with_a_hint_of_postgres_then_there_is_one_period() {
        assertEquals(
                "recovery has failed. Free disk space.",
                new Obstacle("recovery has failed", "Free disk space.").text());
        assertEquals(
                "no space. Check the disk. Free disk space.",
                new Obstacle("no space. Check the disk.", "Free disk space.").text());
    }

    @Test
    void when_a_server_waits_then_there_is_a_hint() {
        final Set<Activity> normal = Set.of(Activity.RUNNING, Activity.STREAMING, Activity.DELAYED, Activity.VOTING);
        for (Activity activity : Activity.values()) {
            assertEquals(normal.contains(activity), activity.condition().isNormal(), activity::toString);
        }
        Stream.concat(
                        Stream.of(PostgresServer.Problem.values())
                                .filter(each -> each != PostgresServer.Problem.NONE)
                                .map(PostgresServer.Problem::obstacle),
                        Stream.of(Fault.values())
                                .filter(each -> each != Fault.NONE)
                                .map(Fault::obstacle))
                .forEach(found ->
                        assertFalse(found.cause().isEmpty() || found.hint().isEmpty(), found::toString));
    }

    @Test
    void when_a_hint_names_a_function_then_it_exists() throws IOException {
        final StringBuilder sql = new StringBuilder();
        try (Stream<Path> topics = Files.list(Path.of("sql"))) {
            for (Path topic : topics.toList()) {
                sql.append(Files.readString(topic));
            }
        }
        try (Stream<Path> sources = Files.walk(Path.of("java/org/pgraft/database"))) {
            for (Path source : sources.filter(Files::isRegularFile).toList()) {
                CALL.matcher(Files.readString(source))
                        .results()
                        .map(found -> found.group())
                        .forEach(name -> assertTrue(
                                sql.indexOf("CREATE FUNCTION " + name + "(") >= 0, () -> name + " in " + source));
            }
        }
    }
}
