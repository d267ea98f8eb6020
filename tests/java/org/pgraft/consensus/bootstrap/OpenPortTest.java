package org.pgraft.consensus.bootstrap;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.settings.TestSettings;

/** Failover does not use what strangers could store before it was turned on. */
final class OpenPortTest {
    private static final String TLS = "tls_enabled=on;tls_cert_file=c;tls_key_file=k;tls_ca_file=a";
    private static final String FAILOVER = TLS + ";failover=on";

    @TempDir
    Path directory;

    @Test
    void when_a_member_has_run_without_tls_then_failover_needs_the_consent_of_the_operator() throws Exception {
        start(false, "tls_enabled=off");
        start(false, "tls_enabled=off");
        start(true, TLS);

        String hint =
                assertThrows(EngineException.class, () -> start(true, FAILOVER)).hint();
        Path marker = directory.resolve("open_port");
        assertTrue(hint.contains("delete the file " + marker), hint);
        Files.delete(marker);
        start(true, FAILOVER);
    }

    @Test
    void when_the_node_has_only_waited_for_a_cluster_then_failover_starts() throws Exception {
        start(false, "tls_enabled=off");
        start(false, FAILOVER);
        assertDoesNotThrow(() -> start(true, FAILOVER));
    }

    @Test
    void when_the_operator_has_trusted_all_users_then_failover_starts() throws Exception {
        start(true, "tls_enabled=off");
        start(true, "allow_insecure=on;failover=on");
        assertDoesNotThrow(() -> start(true, FAILOVER));
    }

    private void start(boolean member, String settings) throws Exception {
        OpenPort.check(TestSettings.parse(List.of((settings + ";data_dir=" + directory).split(";"))), member);
    }
}
