package org.pgraft.tool.setup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.formats.Formats;
import org.pgraft.shared.postgres.DebianCluster;
import org.pgraft.tool.root.ServerSteps;

/** The program understands what an earlier version has left on the machine, so that it can finish or undo that. */
final class SetupFormatsTest {
    @TempDir
    Path temp;

    @Test
    void when_a_committed_setup_is_undone_then_the_files_of_the_operator_remain() throws Exception {
        Map<String, String> original = Map.of(
                "postgresql.conf", "ssl = off\n",
                "postgresql.auto.conf", "ssl = 'off'\n",
                "pg_hba.conf", "host all all all reject\n");
        Formats.Step write = directory -> {
            for (Map.Entry<String, String> file : original.entrySet()) {
                Files.writeString(directory.resolve(file.getKey()), file.getValue());
            }
            ConfigFilesTest.edit(directory, files -> {
                files.set("ssl", "on");
                files.setOwn("pgraft.name", "n1");
                files.admitMembers();
            });
        };
        Formats.check("setup", temp, write, directory -> {
            ConfigFilesTest.edit(directory, ConfigFiles::undo);
            for (Map.Entry<String, String> file : original.entrySet()) {
                assertEquals(file.getValue(), Files.readString(directory.resolve(file.getKey())));
            }
            assertFalse(Files.exists(directory.resolve("pgraft.conf")));
        });
    }

    @Test
    void when_the_settings_of_a_service_are_committed_then_they_name_their_server() throws Exception {
        String header = ServerSteps.header(Path.of("/sample/my data"));
        Formats.check(
                "unit",
                temp,
                directory -> Files.writeString(directory.resolve("pgraft.conf"), header + "[Service]\n"),
                directory -> assertTrue(
                        Files.readString(directory.resolve("pgraft.conf")).startsWith(header)));
    }

    /** The text follows {@code RenamingSteps}, which needs root. */
    @Test
    void when_a_committed_renaming_is_read_then_it_has_both_names() throws Exception {
        String journal = "postgres\n/etc/postgresql/17/main\n/etc/postgresql/18/main\ntrue\n/sample/data";
        Formats.check(
                "renaming",
                temp,
                directory -> Files.writeString(directory.resolve("pgraft-renaming"), journal),
                directory -> assertEquals(
                        new Renaming(
                                new DebianCluster(17, "main"),
                                new DebianCluster(18, "main"),
                                Path.of("/sample/data"),
                                true),
                        Renaming.fromJournal(Files.readString(directory.resolve("pgraft-renaming")))));
    }

    @Test
    void when_a_leave_was_interrupted_then_its_committed_outcome_is_known() throws Exception {
        Formats.Step write = directory -> {
            Files.writeString(directory.resolve("last"), LeaveCommand.Outcome.ALONE.name());
            Files.writeString(directory.resolve("other"), LeaveCommand.Outcome.COPY.name());
        };
        Formats.check("leaving", temp, write, directory -> {
            assertEquals(LeaveCommand.Outcome.ALONE, LeaveCommand.Outcome.read(directory.resolve("last")));
            assertEquals(LeaveCommand.Outcome.COPY, LeaveCommand.Outcome.read(directory.resolve("other")));
        });
    }
}
