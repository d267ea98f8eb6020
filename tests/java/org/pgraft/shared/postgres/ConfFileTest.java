package org.pgraft.shared.postgres;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** No value can end its line or its quotes. */
final class ConfFileTest {
    @Test
    void when_a_value_has_special_characters_then_it_is_one_line_with_the_same_value() {
        String value = "it's \\n # \r\nfsync = off";
        String line = ConfFile.line("archive_command", value);

        assertEquals("archive_command = 'it''s \\\\n # \\r\\nfsync = off'", line);
        assertEquals(Optional.of(Map.entry("archive_command", value)), ConfFile.setting(line));
    }

    @Test
    void when_a_person_has_written_a_line_then_it_is_read_as_by_the_server() {
        assertEquals(Optional.of(Map.entry("timezone", "UTC")), ConfFile.setting("  TimeZone UTC # as before"));
        assertEquals(Optional.of(Map.entry("a.b", "A\t'")), ConfFile.setting("a.b='\\101\\t\\''"));
        assertEquals(Optional.empty(), ConfFile.setting("#port = 5432"));
    }
}
