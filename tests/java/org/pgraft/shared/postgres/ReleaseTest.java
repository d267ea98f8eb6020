package org.pgraft.shared.postgres;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ReleaseTest {
    @ParameterizedTest
    @CsvSource({
        "/usr/lib/postgresql/17/bin, /usr/lib/postgresql/18/bin",
        "/usr/pgsql-17/bin, /usr/pgsql-18/bin",
        "/srv/17/postgresql17/bin, /srv/17/postgresql18/bin",
        "/srv/17/2017/170/1.17/bin, /srv/18/2017/170/1.17/bin",
        "/usr/local/bin, /usr/local/bin"
    })
    void when_no_directory_is_given_then_only_the_last_number_of_the_release_changes(Path own, Path other) {
        assertEquals(new Release(18, other), new Release(17, own).other(18, ""));
    }

    @Test
    void when_a_directory_is_given_then_it_is_used_as_it_is() {
        assertEquals(
                new Release(18, Path.of("/srv/17/next")),
                new Release(17, Path.of("/usr/pgsql-17/bin")).other(18, "/srv/17/next"));
    }
}
