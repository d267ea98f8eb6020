package org.pgraft.database.config;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.formats.Formats;

/** A shared access rule that this build does not recognize would remain after the operator has removed it. */
final class AccessFormatsTest {
    private static final List<String> OWN = List.of("host all all all reject");
    private static final String SHARED = "host shop app 192.0.2.0/24 scram-sha-256";

    @Test
    void when_a_committed_rule_is_removed_then_only_the_own_rules_remain(@TempDir Path temp) throws Exception {
        AccessRules rules = new AccessRules("", "postgres");
        Formats.check(
                "access",
                temp,
                directory -> Files.write(directory.resolve("pg_hba.conf"), rules.hba(OWN, SHARED)),
                directory -> {
                    List<String> file = Files.readAllLines(directory.resolve("pg_hba.conf"));
                    assertEquals(SHARED, AccessRules.shared(file));
                    assertEquals(OWN, rules.hba(file, ""));
                });
    }
}
