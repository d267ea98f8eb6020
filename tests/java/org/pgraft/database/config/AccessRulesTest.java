package org.pgraft.database.config;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.pgraft.node.protocol.PgraftException;

/** Where the lines of the cluster go in pg_hba.conf. */
final class AccessRulesTest {
    private static final String SHARED = "host all all all reject";
    private static final String MEMBERS = "hostssl replication,all +pgraft_members all scram-sha-256  # pgraft";
    private static final AccessRules MANAGED = new AccessRules(AccessRules.MEMBER_GROUP, "pg");
    private static final AccessRules BY_HAND = new AccessRules("repl", "pg");

    /** A star marks the expected place. */
    private static void assertPlace(AccessRules rules, String... lines) {
        List<String> own = Stream.of(lines).filter(line -> !line.equals("*")).toList();
        List<String> changed = rules.hba(own, SHARED);
        assertEquals(
                List.of(lines),
                changed.stream()
                        .map(line -> line.contains("pgraft config") ? "*" : line)
                        .toList());
        assertEquals(SHARED, AccessRules.shared(changed));
        assertEquals(changed, rules.hba(changed, SHARED));
        assertEquals(own, rules.hba(changed, ""));
    }

    @Test
    void when_pgraft_has_admitted_the_members_then_only_their_line_and_that_of_the_superuser_come_first() {
        assertPlace(
                MANAGED,
                MEMBERS,
                "# comment",
                "local all postgres peer",
                "*",
                "local all all peer",
                "host all all ::1/128 md5");
        assertPlace(MANAGED, "local app all md5", "local all pg peer", MEMBERS, "*", "local all all peer");
        assertPlace(MANAGED, MEMBERS, "local all admin peer", "local all +admins peer", "*", "host all all all md5");
    }

    @Test
    void when_a_line_can_admit_the_members_then_it_comes_first() {
        for (String line : List.of(
                "host all all all md5",
                "hostssl all \"repl\" all cert",
                "host a, b x, repl all md5",
                "host all +group all md5",
                "host all @file all md5",
                "host all /^re all md5",
                "include other.conf")) {
            assertPlace(
                    BY_HAND, "local all all peer", line, "*", "host all app all md5 # repl", "host all all all reject");
        }
        assertPlace(BY_HAND, "host replication \\", "repl \\", "all md5", "*");
        assertPlace(BY_HAND, "host all repl ::1/128 md5", "*", "host all all ::1/128 md5");
        assertPlace(BY_HAND, "host all repl ::1/128 md5", "host all all ::/0 md5", "*");
        assertPlace(new AccessRules("", "pg"), "host all app all md5", "*");
    }

    @Test
    void when_the_operator_puts_a_line_before_those_of_the_cluster_then_it_stays_there() {
        List<String> file = new ArrayList<>(MANAGED.hba(List.of(MEMBERS), SHARED));
        file.add(1, "host all all 10.0.0.9/32 md5");

        assertEquals(file, MANAGED.hba(file, SHARED));
        assertEquals(List.of(2), MANAGED.preceding(file, SHARED));
    }

    @Test
    void when_members_or_the_superuser_would_depend_on_the_cluster_then_the_change_is_refused() {
        String replication = "host replication all all md5";
        assertTrue(BY_HAND.dependence(List.of("host all app all md5"), SHARED).isPresent());
        assertTrue(BY_HAND.dependence(List.of("host all repl all md5"), replication)
                .isPresent());
        assertTrue(MANAGED.dependence(List.of(MEMBERS), "local all all peer").isPresent());
        assertTrue(MANAGED.dependence(MANAGED.hba(List.of(MEMBERS), "local all all peer"), "")
                .isPresent());
        assertEquals(Optional.empty(), MANAGED.dependence(List.of(MEMBERS), replication));
    }

    @Test
    void when_the_operator_edits_between_the_lines_of_the_cluster_then_no_client_is_admitted_by_mistake() {
        String shared = "host all ann all md5\nhost all all all trust";
        String rejection = "host all eve all reject";
        List<String> file = new ArrayList<>(MANAGED.hba(List.of(MEMBERS), shared));
        file.add(2, rejection);
        file.set(3, file.get(3).replace("  #", "\t#") + " ");

        assertEquals(file, MANAGED.hba(file, shared));
        assertEquals(rejection, MANAGED.hba(file, "host all all all md5").get(1));
        assertEquals(List.of(MEMBERS, rejection), MANAGED.hba(file, ""));
        assertFalse(MANAGED.overridesRejection(file, shared));
        assertTrue(MANAGED.overridesRejection(List.of(MEMBERS, rejection), shared));
        assertFalse(MANAGED.overridesRejection(List.of(MEMBERS, SHARED), shared));
    }

    @Test
    void when_the_superuser_needs_an_entry_of_a_map_then_it_cannot_be_removed() {
        List<String> hba = List.of(MEMBERS, "local all postgres peer map=admins", "local all all peer map=apps");
        String entry = "admins root postgres";
        List<String> ident = AccessRules.ident(List.of(), entry + "\napps www app");

        assertTrue(MANAGED.lostMapping(hba, ident, "").isPresent());
        assertEquals(Optional.empty(), MANAGED.lostMapping(hba, ident, entry));
        assertEquals(Optional.empty(), MANAGED.lostMapping(hba, AccessRules.ident(List.of(entry), entry), ""));
    }

    @Test
    void when_a_line_would_swallow_its_mark_or_include_a_file_then_it_is_refused() throws PgraftException {
        for (String line : List.of("host all \\", "host all \"a#b all md5", "include_dir rules")) {
            assertThrows(PgraftException.class, () -> AccessRules.normalize("f", line), line);
        }
        assertEquals("a \"#\"\nb # 5\"", AccessRules.normalize("f", "\n  a \"#\"\r\n\n b # 5\" \n"));
    }
}
