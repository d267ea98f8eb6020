package org.pgraft.pooler;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.pgraft.pooler.ServerView.State;

/** The agent knows the states of {@code native/failover/fence/poolers.h}. */
final class ServerViewTest {
    @Test
    void when_a_server_of_this_version_reports_a_state_then_the_agent_knows_it() throws IOException {
        final List<String> names = Pattern.compile("return \"(.+)\";")
                .matcher(Files.readString(Path.of("native/failover/fence/poolers.h")))
                .results()
                .map(found -> found.group(1))
                .toList();

        assertFalse(names.isEmpty());
        names.forEach(name -> assertEquals(name, State.of(name).name().toLowerCase(Locale.ROOT)));
    }

    @Test
    void when_a_later_version_reports_a_new_state_then_the_server_is_unavailable() {
        assertEquals(State.UNAVAILABLE, State.of("invented"));
    }
}
