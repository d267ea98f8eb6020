package org.pgraft.tool.cli;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class TimestampTest {
    @ParameterizedTest
    @CsvSource({
        "2026-11-28 20:59:05+00, 2026-11-28T20:59:05Z",
        "2026-11-28 20:59:05.07-08, 2026-11-29T04:59:05.070Z",
        "2026-11-28 20:59:00+05:30, 2026-11-28T15:29:00Z",
        "infinity, infinity"
    })
    void when_the_server_prints_a_time_then_json_has_it_in_utc(String text, String json) {
        assertEquals(json, new Timestamp(text).json());
    }
}
