package org.pgraft.database.health.requirements;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.formats.Formats;
import org.pgraft.shared.postgres.Missing;

/** This build reads the committed results of the checks of databases. */
final class MissingFormatsTest {
    @Test
    void when_a_committed_result_is_read_then_it_has_what_is_missing(@TempDir Path temp) throws Exception {
        Missing missing = new Missing(Missing.Kind.LIBRARY, "postgis-3", true, "shop", "no such file");
        Formats.check(
                "missing",
                temp,
                directory -> known(directory).replace(16384, Stream.of(missing)),
                directory -> assertEquals(List.of(missing), known(directory).all()));
    }

    private static KnownMissing known(Path directory) {
        return new KnownMissing(directory.resolve("pgraft_missing"));
    }
}
