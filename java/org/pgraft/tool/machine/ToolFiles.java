package org.pgraft.tool.machine;

import com.sun.jna.Platform;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.pgraft.shared.os.DurableFile;

/** The files of this program, which are all in one directory. */
public final class ToolFiles {
    private static final String JNA_LIBRARY = "libjnidispatch.so";

    private ToolFiles() {}

    /** The jar with the classes of this program. */
    public static Path jar() {
        return Path.of(URI.create(ToolFiles.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toString()));
    }

    /** False in the package of the pooler, which has no Bouncy Castle. */
    public static boolean areComplete() {
        return Files.exists(jar().resolveSibling("bcprov-jdk18on.jar"));
    }

    /** The directory of the programs of the PostgreSQL into which this program is installed. */
    static Optional<Path> serverPrograms() throws IOException {
        final Path link = jar().resolveSibling("bindir");
        return Files.exists(link) ? Optional.of(link.toRealPath()) : Optional.empty();
    }

    /**
     * Call this before JNA is used. By default, JNA unpacks its library at each start. It would choose a directory that
     * can belong to another user, or that allows no programs.
     */
    public static void configureJna() {
        System.setProperty("jna.nosys", "true");
        // Otherwise it runs ldconfig.
        System.setProperty("jna.platform.library.path", "");
        if (Files.exists(jar().resolveSibling(JNA_LIBRARY))) {
            System.setProperty("jna.boot.library.path", jar().getParent().toString());
            System.setProperty("jna.nounpack", "true");
        } else {
            // Other users cannot replace a file that is directly in /tmp.
            System.getProperties().putIfAbsent("jna.tmpdir", System.getProperty("java.io.tmpdir"));
        }
    }

    /** Unpacks the library of JNA for this processor next to the jars, unless it is there. */
    public static void unpackJna() throws IOException {
        final Path file = jar().resolveSibling(JNA_LIBRARY);
        if (!Files.exists(file)) {
            try (InputStream library =
                    Platform.class.getResourceAsStream(Platform.RESOURCE_PREFIX + "/" + JNA_LIBRARY)) {
                if (library == null) {
                    throw new IOException("JNA does not support " + Platform.RESOURCE_PREFIX);
                }
                DurableFile.replace(file, library.readAllBytes(), "rw-r--r--");
            }
        }
    }
}
