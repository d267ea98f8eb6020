package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithServer;

/** Released applications run without a change. Their steps are in tests/applications, and need npm and Maven. */
@Tag("long")
class ApplicationsTest extends WithServer {
    private void use(String application) {
        String output = Programs.run(List.of(
                "env",
                "DATABASE_URI=" + FAUXDB.uri() + database.getName() + "?replicaSet=pgraft",
                "PORT=" + Programs.freePort(),
                "tests/applications/run",
                application));
        assertTrue(output.contains("all steps passed"), output);
    }

    @Test
    void when_spring_data_starts_then_its_repositories_and_listeners_work() {
        use("spring");
    }

    @Test
    void when_parse_server_starts_then_users_find_places_by_words_and_location() {
        use("parse");
    }

    @Test
    void when_payload_starts_then_editors_change_and_find_places() {
        use("payload");
    }

    @Test
    void when_apostrophe_starts_then_visitors_find_published_articles() {
        use("apostrophe");
    }
}
