package org.pgraft.tool.setup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.shared.credentials.Roles;
import org.pgraft.tool.cli.Confirmation;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Plan;
import picocli.CommandLine;

/** Changes of configuration files, and how they are undone. */
final class ConfigFilesTest {
    @TempDir
    Path directory;

    interface Edit {
        void on(ConfigFiles files) throws IOException;
    }

    @Test
    void when_a_value_is_not_set_then_it_is_below_the_commented_default() throws Exception {
        write("postgresql.conf", "#ssl = off\n#ssl_ciphers = ''");
        edit(files -> files.set("ssl", "on"));
        assertEquals("#ssl = off\nssl = 'on'  # pgraft\n#ssl_ciphers = ''\n", read("postgresql.conf"));
    }

    @Test
    void when_other_files_set_a_value_then_the_new_one_counts_until_it_is_undone() throws Exception {
        Map<String, String> before = Map.of(
                "postgresql.conf",
                "ssl = off\ninclude_dir 'conf.d'  # café\nPGRAFT.name = late\n",
                "conf.d/z.conf",
                "ssl off\n",
                "postgresql.auto.conf",
                "ssl = 'off'\n",
                "pg_hba.conf",
                "host all all all reject\n");
        for (Map.Entry<String, String> file : before.entrySet()) {
            write(file.getKey(), file.getValue());
        }
        for (int repetition = 0; repetition < 2; repetition++) {
            edit(files -> {
                files.set("ssl", "on");
                files.setOwn("pgraft.name", "a'b\\");
                files.admitMembers();
            });
        }
        assertEquals("#pgraft# ssl off\nssl = 'on'  # pgraft\n", read("conf.d/z.conf"));
        assertEquals("#pgraft# ssl = 'off'\n", read("postgresql.auto.conf"));
        assertEquals("pgraft.name = 'a''b\\\\'\n", read("conf.d/pgraft.conf"));
        assertTrue(read("postgresql.conf").endsWith("#pgraft# PGRAFT.name = late\n"));
        assertEquals(Roles.ACCESS + "\nhost all all all reject\n", read("pg_hba.conf"));

        edit(ConfigFiles::undo);
        for (Map.Entry<String, String> file : before.entrySet()) {
            assertEquals(file.getValue(), read(file.getKey()));
        }
        assertFalse(Files.exists(directory.resolve("conf.d/pgraft.conf")));
    }

    @Test
    void when_an_operator_has_added_settings_to_the_file_of_pgraft_then_they_stay() throws Exception {
        write("postgresql.conf", "");
        edit(files -> files.setOwn("pgraft.name", "n1"));
        write("pgraft.conf", read("pgraft.conf") + "archive_mode = on\n");
        edit(ConfigFiles::undo);
        assertEquals("archive_mode = on\n", read("pgraft.conf"));
        assertTrue(read("postgresql.conf").contains("pgraft.conf"));
    }

    private void edit(Edit edit) throws Exception {
        edit(directory, edit);
    }

    static void edit(Path directory, Edit edit) throws Exception {
        ConfigFiles files = new ConfigFiles(
                directory.resolve("postgresql.conf"),
                directory.resolve("postgresql.auto.conf"),
                directory.resolve("pg_hba.conf"),
                directory.resolve("pg_ident.conf"));
        edit.on(files);
        Plan plan = new Plan();
        files.addTo(plan);
        plan.carryOut(new Output(true), CommandLine.populateCommand(new Confirmation(), "--yes"), "");
    }

    private void write(String name, String text) throws IOException {
        Files.createDirectories(directory.resolve(name).getParent());
        Files.writeString(directory.resolve(name), text, StandardCharsets.ISO_8859_1);
    }

    private String read(String name) throws IOException {
        return Files.readString(directory.resolve(name), StandardCharsets.ISO_8859_1);
    }
}
