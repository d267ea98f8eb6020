package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.fauxdb.harness.Programs;

/** pgraft contains nothing of FauxDB, so FauxDB cannot change its size, its memory or its start. */
final class IndependenceTest {
    /** pgraft uses these libraries for its own logs, metrics and system calls. */
    private static final String SHARED_LIBRARIES = "(slf4j-api|simpleclient|jna).*";

    private static List<Path> files(Path root) throws IOException {
        try (Stream<Path> files = Files.walk(root)) {
            return files.filter(Files::isRegularFile).toList();
        }
    }

    private static boolean namesFauxdb(String text) {
        return text.toLowerCase(Locale.ROOT).contains("fauxdb");
    }

    private static List<String> classes(Path file) throws IOException {
        if (!file.toString().endsWith(".jar")) {
            return List.of();
        }
        try (ZipFile jar = new ZipFile(file.toFile())) {
            return jar.stream()
                    .map(ZipEntry::getName)
                    .filter(name -> name.endsWith(".class") && !name.endsWith("module-info.class"))
                    .toList();
        }
    }

    @Test
    void when_the_sources_and_the_packaging_of_pgraft_are_read_then_they_do_not_mention_fauxdb() throws IOException {
        List<Path> mentions = new ArrayList<>();
        for (String part : List.of(
                "pom.xml",
                "pgraft.control",
                "packaging/release/META.json",
                "java",
                "native",
                "sql",
                "scripts",
                "packaging/installed",
                "packaging/debian",
                "packaging/container/Dockerfile",
                "packaging/container/entrypoint")) {
            for (Path file : files(Path.of("..", part))) {
                if (namesFauxdb(Files.readString(file, StandardCharsets.ISO_8859_1))) {
                    mentions.add(file);
                }
            }
        }
        assertEquals(List.of(), mentions);
    }

    @Test
    void when_pgraft_is_installed_then_it_has_no_file_of_fauxdb_and_no_class_of_its_libraries(@TempDir Path root)
            throws IOException {
        Set<String> foreign = new HashSet<>(classes(Path.of("target/fauxdb.jar")));
        for (Path library : files(Path.of("target/lib"))) {
            if (!library.getFileName().toString().matches(SHARED_LIBRARIES)) {
                foreign.addAll(classes(library));
            }
        }
        Programs.run(List.of("env", "-u", "MAKEFLAGS", "make", "-C", "..", "install", "DESTDIR=" + root));
        assertTrue(files(root).stream().anyMatch(file -> file.endsWith("pgraft.jar")), "pgraft is installed");
        List<Path> found = new ArrayList<>();
        for (Path file : files(root)) {
            if (namesFauxdb(root.relativize(file).toString())
                    || classes(file).stream().anyMatch(foreign::contains)) {
                found.add(root.relativize(file));
            }
        }
        assertEquals(List.of(), found);
    }
}
