package org.pgraft.scenarios.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.Build;
import org.pgraft.harness.Command;
import org.pgraft.harness.ProcessUsage;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.ClusterTest;
import org.pgraft.worker.engine.Engine;

/** The class data sharing archive that the installation creates for the JVM of the worker. */
final class ClassArchiveTest extends ClusterTest {
    private static final String ARCHIVE = "pgraft.jsa";

    /** Number of directories in /usr/lib/postgresql/NN/bin, below the root of the copied server. */
    private static final int DEPTH_OF_BINARIES = 5;

    @Test
    @Tag("ci")
    void when_a_worker_runs_then_it_maps_the_archive_without_relocation() throws Exception {
        TestNode node = cluster(1).node(1);
        List<String> mapped = maps(node);
        assertFalse(mapped.isEmpty(), "the worker does not map the archive");
        // Relocation would create private copies of the pages.
        ProcessUsage.Memory memory = ProcessUsage.ofWorker(node).memoryOf(ARCHIVE);
        assertTrue(memory.anonymous() < memory.files(), () -> "the worker has private pages of the archive: " + memory);
        assertFalse(
                node.log().contains("shared archive file"),
                () -> "the JVM reports a problem with the archive:\n" + node.logTail(30));
    }

    @Test
    void when_the_jars_have_changed_then_the_worker_runs_without_the_archive() throws Exception {
        TestNode node = cluster(1).node(1);
        // For the JVM, another class path has the same effect as changed jars.
        String jar = node.host()
                .run(
                        "sh",
                        "-c",
                        "ls \"$1\"/../lib/pgraft/jul-to-slf4j-*.jar",
                        "sh",
                        node.host().binaries())
                .orFail("ls")
                .text()
                .strip();
        node.set("pgraft.jvm_options", "-Xbootclasspath/a:" + jar);
        node.restart();
        Await.until("the node leads", node::leads);
        assertEquals(List.of(), maps(node));
        node.put("key", "value");
        assertEquals("value", node.get("key"));
    }

    @Test
    @Tag("ci")
    void when_classes_are_listed_for_the_archive_then_they_exist() throws Exception {
        List<String> listed = Files.readAllLines(Path.of("packaging/installed/pgraft.classlist")).stream()
                .filter(line -> line.startsWith("org/pgraft/"))
                .map(line -> line.split(" ")[0])
                .toList();
        List<String> missing = listed.stream()
                .filter(name -> getClass().getResource("/" + name + ".class") == null)
                .toList();
        assertTrue(listed.size() > 100, () -> listed.size() + " classes are listed");
        assertTrue(
                missing.size() < 0.1 * listed.size(),
                () -> "update the list with scripts/classlist; missing classes: " + missing);
    }

    @Test
    @Tag("ci")
    void when_classes_are_added_to_the_engine_then_the_list_has_most_of_them() throws Exception {
        Set<String> listed = new HashSet<>();
        for (String line : Files.readAllLines(Path.of("packaging/installed/pgraft.classlist"))) {
            listed.add(line.split(" ")[0]);
        }
        List<String> all;
        Path classes = Path.of(
                Engine.class.getProtectionDomain().getCodeSource().getLocation().toURI());
        try (Stream<Path> files = Files.walk(classes.resolve("org/pgraft"))) {
            all = files.map(file -> classes.relativize(file).toString())
                    .filter(name -> name.endsWith(".class") && !name.endsWith("package-info.class"))
                    // these run in a process of their own, without the archive
                    .filter(name -> !name.matches(
                            "org/pgraft/(database/datadir/|pooler/|tool/|shared/credentials/Certificates).*"))
                    // most of these only have constants, which the compiler copies
                    .filter(name -> !name.startsWith("org/pgraft/worker/shmem/Headers"))
                    .map(name -> name.substring(0, name.length() - ".class".length()))
                    .toList();
        }
        List<String> unlisted =
                all.stream().filter(name -> !listed.contains(name)).toList();
        // Classes for errors and rare requests are not listed, to save memory. A new list lacks about 90.
        assertTrue(
                unlisted.size() < 110, () -> "update the list with scripts/classlist; unlisted classes: " + unlisted);
    }

    @Test
    void when_the_archive_is_corrupted_then_the_worker_restarts_without_it() throws Exception {
        Path binaries = Path.of(System.getProperty("pgraft.test.bindir", "/nowhere"));
        assumeTrue(Files.isWritable(binaries), "cannot copy the server");
        Path copy = Files.createTempDirectory("pgraft-corrupted");
        try {
            // Copies the server, creates the archive there despite JAVA_TOOL_OPTIONS, and overwrites a part.
            Path root = binaries.getRoot().resolve(binaries.subpath(0, binaries.getNameCount() - DEPTH_OF_BINARIES));
            Path library = copy.resolve(root.relativize(binaries))
                    .resolveSibling("lib")
                    .resolve("pgraft");
            Command.run(List.of(
                            "sh",
                            "-c",
                            "chmod 755 \"$2\" && cp -a \"$1\"/. \"$2\" && JAVA_TOOL_OPTIONS=-XX:+UseG1GC"
                                    + " \"$3\"/class_archive && dd if=/dev/zero bs=1M seek=1 count=20 conv=notrunc"
                                    + " of=\"$3\"/" + ARCHIVE,
                            "sh",
                            root.toString(),
                            copy.toString(),
                            library.toString()))
                    .orFail("copying a server");
            Build build = new Build(
                    copy.resolve(root.relativize(binaries)).toString(),
                    Build.plain().disk());
            TestCluster cluster = closeAfterTest(TestCluster.prepared(1, Map.of(), build));
            TestNode node = cluster.node(1);
            node.start();
            Await.until("the node leads", node::leads);
            assertTrue(node.log().contains("pgraft worker is restarting"), "the first start did not fail");
            assertEquals(List.of(), maps(node));
        } finally {
            Command.run(List.of("rm", "-rf", copy.toString())).orFail("rm");
        }
    }

    private static List<String> maps(TestNode node) throws Exception {
        return node.host()
                .run("cat", "/proc/" + node.worker() + "/maps")
                .orFail("cat")
                .text()
                .lines()
                .filter(line -> line.endsWith(ARCHIVE))
                .toList();
    }
}
