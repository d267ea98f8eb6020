package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.bson.BsonDocument;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.fauxdb.harness.Programs;
import org.pgraft.fauxdb.harness.WithUsers;

/** MongoDB's tools run no code of a stranger, and a dump does not silently lack a database. */
@Tag("long")
class TrustToolsTest extends WithUsers {
    @TempDir
    Path directory;

    private String run(String user, String tool, String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                "env",
                "HOME=" + directory,
                Programs.mongoTool(tool),
                SERVER.uri().replace("//", "//" + user + ":secret@")));
        command.addAll(List.of(arguments));
        return Programs.run(command);
    }

    private void assertDumped(String user) {
        run(user, "mongodump", "--out=" + directory.resolve(user));
        assertTrue(Files.exists(directory.resolve(user).resolve(victim).resolve("c.bson")));
    }

    private void assertDumpFails(String user, String owner) {
        String output =
                assertThrows(AssertionError.class, () -> assertDumped(user)).getMessage();
        assertTrue(output.contains("could run code of role \"" + owner), output);
    }

    @AfterEach
    void removeTrap() {
        asAdministrator("DROP SCHEMA IF EXISTS admin CASCADE");
    }

    @Test
    void when_a_stranger_plants_the_database_admin_then_tools_work_or_fail_with_a_hint() {
        secrets.insertOne(json("{}"));
        evilClient
                .getDatabase("admin")
                .getCollection("atlascli", BsonDocument.class)
                .insertOne(json("{}"));
        asEvil("""
            CREATE SEQUENCE admin.calls;
            ALTER TABLE admin.atlascli ENABLE ROW LEVEL SECURITY;
            CREATE POLICY trap ON admin.atlascli USING (nextval('admin.calls') > 0);
            GRANT USAGE ON SCHEMA admin TO PUBLIC;
            GRANT USAGE ON admin.calls TO PUBLIC;
            GRANT SELECT ON admin.atlascli TO PUBLIC
            """);
        assertDumped(victim);

        String backup = victim + "_backup";
        addUser(backup).close();
        asAdministrator("GRANT USAGE ON SCHEMA VICTIM TO VICTIM_backup; GRANT SELECT ON VICTIM.c TO VICTIM_backup");
        assertDumpFails(backup, victim);
        asAdministrator("SELECT fauxdb.trust('VICTIM', 'VICTIM_backup')");
        assertDumped(backup);

        asEvil("GRANT SELECT ON admin.atlascli TO VICTIM");
        assertDumpFails(victim, evil);
        asAdministrator("GRANT pg_read_all_data TO VICTIM_backup");
        assertDumpFails(backup, evil);
        String output = run(victim, "mongosh", "--quiet", "--eval", "disableTelemetry()", "--eval", "show dbs");
        assertTrue(output.contains(victim + " "), output);
        assertEquals(List.of("false"), POSTGRES.sql("SELECT is_called::text FROM admin.calls"));
    }
}
