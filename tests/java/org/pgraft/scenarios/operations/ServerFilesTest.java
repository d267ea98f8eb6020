package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.formats.Formats;
import org.pgraft.harness.Build;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.harness.Tool;
import org.pgraft.scenarios.ClusterTest;

/** The committed samples of files in the data directory that only C code and the doctor read. */
@Tag("ci")
final class ServerFilesTest extends ClusterTest {
    @Test
    void when_a_server_has_the_committed_files_then_it_starts_and_uses_them() throws Exception {
        FailoverCluster cluster = FailoverCluster.prepared(1, FailoverCluster.Data.SAME, Map.of(), Build.plain());
        closeAfterTest(cluster.cluster());
        cluster.startAll();
        TestNode server = cluster.primary();
        server.rows("CREATE EXTENSION pgraft; CREATE TABLE item (name text); CREATE INDEX sorted ON item (name)");
        String index = server.text("SELECT oid || ' ' || relfilenode FROM pg_class WHERE relname = 'sorted'");

        for (Path sample : Formats.versions("server")) {
            cluster.stop(server, "fast");
            for (String file : new String[] {"backup_label", "pgraft.defaults", "pgraft.reindex"}) {
                // only the ids of the index differ in each cluster
                String text = Files.readString(sample.resolve(file)).replace("16400 16401", index);
                server.write(server.data() + "/" + file, text);
            }
            cluster.start(server);

            assertEquals("900", cluster.primary().text("SHOW max_files_per_process"));
            String findings = Tool.through(server).run("doctor").text();
            assertTrue(findings.contains("REINDEX INDEX CONCURRENTLY public.sorted"), findings);
        }
    }
}
