package org.pgraft.tool.setup;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.pgraft.shared.postgres.DebianCluster;
import org.pgraft.tool.root.NewNames;

/** The new names in configuration files. {@code org.pgraft.releases} renames real servers. */
final class RenamingTest {
    private static final DebianCluster OLD = new DebianCluster(17, "main");

    private static String renamed(String text, boolean movesData) {
        return new NewNames(OLD, new DebianCluster(18, "main"), movesData).renamed(text);
    }

    @Test
    void when_a_setting_names_the_server_then_it_gets_the_new_release() {
        String text = """
                data_directory = '/var/lib/postgresql/17/main'
                hba_file = '/etc/postgresql/17/main/pg_hba.conf'
                external_pid_file = '/var/run/postgresql/17-main.pid'
                cluster_name = '17/main'
                pgraft.replication_options = 'passfile=/var/lib/postgresql/17/main.credentials/passwords'
                """;
        assertEquals(text.replace("17", "18"), renamed(text, true));
    }

    @Test
    void when_a_directory_does_not_move_then_its_path_stays() {
        String others = "/var/lib/postgresql/17/main2 /var/lib/postgresql/17/main.old /backup/etc/postgresql/17/main";
        assertEquals(others, renamed(others, true));
        assertEquals("/var/lib/postgresql/17/main", renamed("/var/lib/postgresql/17/main", false));
    }

    @Test
    void when_a_name_would_be_a_pattern_for_systemctl_then_it_is_not_recognized() {
        assertEquals(Optional.empty(), DebianCluster.withConfig(Path.of("/etc/postgresql/17/*")));
    }
}
