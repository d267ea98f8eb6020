package org.pgraft.tool.setup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.shared.credentials.Roles;
import org.pgraft.shared.postgres.Sharing;

/** What {@code pgraft init} shares, and what it removes afterwards. */
final class TakeOverTest {
    private static final String SUPERUSER = "local all postgres peer map=admins";
    private static final String LOOPBACK = "host all all 127.0.0.1/32 scram-sha-256";
    private static final String APP = "host app app 10.0.0.0/8 md5";

    private static AccessLines access(String... rules) {
        return new AccessLines(
                Stream.concat(Stream.of(Roles.ACCESS), Stream.of(rules)).toList(), List.of(), "postgres");
    }

    @Test
    void when_the_place_of_a_default_rule_does_not_matter_then_it_is_not_shared() {
        assertEquals(
                List.of(APP),
                access(SUPERUSER, "local all all peer", LOOPBACK, APP).sharedRules());
        String same = "host all all all scram-sha-256";
        assertEquals(List.of(same), access(SUPERUSER, LOOPBACK, same).sharedRules());
    }

    @Test
    void when_a_later_rule_would_replace_a_default_then_both_are_shared_in_their_order() {
        String reject = "host all all 0.0.0.0/0 reject";
        assertEquals(
                List.of(APP, LOOPBACK, reject),
                access(
                                APP,
                                SUPERUSER,
                                LOOPBACK,
                                "host all all ::1/128 md5",
                                "host replication all 127.0.0.1/32 md5",
                                reject)
                        .sharedRules());
    }

    @Test
    void when_a_rule_needs_another_file_or_line_then_none_is_shared() {
        for (String rule : List.of("include other.conf", "host all a,@banned all reject", "host all all \\")) {
            assertFalse(access(SUPERUSER, rule, APP).canShare(), rule);
        }
    }

    @Test
    void when_the_cluster_has_the_rules_then_only_the_originals_for_the_superuser_stay() {
        List<String> maps = List.of(
                "apps www app",
                "admins root postgres",
                "apps www app" + Sharing.MARK,
                "admins root postgres" + Sharing.MARK);
        AccessLines stored = new AccessLines(
                access(APP, SUPERUSER, APP + Sharing.MARK, LOOPBACK, APP).hba(), maps, "postgres");
        assertEquals(List.of(APP), stored.sharedRules(), "a repetition changes nothing");
        assertEquals(
                access(SUPERUSER, APP + Sharing.MARK, LOOPBACK).hba(),
                stored.withoutCopies().hba());
        assertEquals(maps.subList(1, 4), stored.withoutCopies().ident());
    }

    @Test
    void when_pgraft_is_removed_then_the_defaults_of_an_upgrade_stay_unless_they_were_replaced(@TempDir Path data)
            throws Exception {
        Files.writeString(data.resolve("pgraft.defaults"), "kept = '20'\nreplaced = '20'\n");
        ConfigFiles files = new ConfigFiles(
                Files.writeString(data.resolve("postgresql.conf"), "replaced = 30\n"),
                data.resolve("postgresql.auto.conf"),
                data.resolve("pg_hba.conf"),
                data.resolve("pg_ident.conf"));

        files.keepShared("");

        assertEquals("{kept=20}", files.valuesIn("postgresql.auto.conf").toString());
    }

    @Test
    void when_settings_are_defaults_or_belong_to_the_machine_then_they_are_not_shared(@TempDir Path data)
            throws Exception {
        Path main = Files.writeString(data.resolve("postgresql.conf"), """
        port = 5433
        lc_time = 'de_DE.UTF-8'
        shared_buffers = 128MB  # min 128kB
        TimeZone 'Europe/Berlin'
        work_mem=5MB
        archive_command = 'a ''#\\' \\\\n\\t\\303\\244'
        """);
        Path auto = Files.writeString(data.resolve("postgresql.auto.conf"), "work_mem = '6MB'\n");
        assertEquals(
                Map.of("timezone", "Europe/Berlin", "work_mem", "6MB", "archive_command", "a '#' \\n\tä"),
                TakeOver.values(
                        new ConfigFiles(main, auto, data.resolve("pg_hba.conf"), data.resolve("pg_ident.conf"))));
    }
}
