package org.pgraft.formats;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.version.Version;

/** The committed samples in {@code tests/formats}, with one folder for each version. */
public final class Formats {
    /** A version that this build does not know. */
    public static final Version LATER = new Version(Version.CURRENT.number() + 1);

    private static final Path ROOT = Path.of("tests/formats");
    private static final String WRITE = "PGRAFT_WRITE_FORMATS";

    /** Writes or reads the files of a sample. */
    public interface Step {
        void run(Path directory) throws Exception;
    }

    private Formats() {}

    /** Reads a copy of each version of a sample. */
    public static void check(String name, Path temp, Step write, Step read) throws Exception {
        for (Path sample : versions(name, temp, write)) {
            Path copy = Files.createTempDirectory(temp, name);
            copy(sample, copy);
            assertDoesNotThrow(() -> read.run(copy), sample.toString());
        }
    }

    /** Returns the folders of a sample. On request, first writes that of this version, unless it exists. */
    public static List<Path> versions(String name, Path temp, Step write) throws Exception {
        Path current = ROOT.resolve(Version.CURRENT.toString()).resolve(name);
        if (System.getenv(WRITE) != null && !Files.exists(current)) {
            Path written = Files.createTempDirectory(temp, name);
            write.run(written);
            copy(written, current);
        }
        return versions(name);
    }

    /** Returns the folders of a sample. */
    public static List<Path> versions(String name) throws IOException {
        List<Path> found = DurableFile.list(ROOT).stream()
                .map(version -> version.resolve(name))
                .filter(Files::isDirectory)
                .sorted()
                .toList();
        assertFalse(found.isEmpty(), "there is no sample \"" + name + "\"; see tests/formats/README.md");
        return found;
    }

    /** The error for something that has the version {@link #LATER}. */
    public static String needsLater(String what) {
        return what + " needs pgraft " + LATER + ", but this is pgraft " + Version.CURRENT;
    }

    static void zip(Path directory, Path file) throws IOException {
        try (FileSystem zip = FileSystems.newFileSystem(file, Map.of("create", "true"))) {
            copy(directory, zip.getPath("/"));
        }
    }

    static Path unzip(Path file, Path temp) throws IOException {
        Path directory = Files.createTempDirectory(temp, "unpacked");
        try (FileSystem zip = FileSystems.newFileSystem(file)) {
            copy(zip.getPath("/"), directory);
        }
        return directory;
    }

    private static void copy(Path from, Path to) throws IOException {
        try (Stream<Path> files = Files.walk(from)) {
            for (Path file : files.toList()) {
                Path target = to.resolve(from.relativize(file).toString());
                if (Files.isDirectory(file)) {
                    Files.createDirectories(target);
                } else {
                    Files.write(target, Files.readAllBytes(file));
                }
            }
        }
    }
}
