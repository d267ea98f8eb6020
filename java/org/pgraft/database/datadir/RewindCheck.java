package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Map;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.FreeSpace;
import org.pgraft.shared.postgres.ControlData;

/** Finds out what would make pg_rewind fail. If it stops in the middle, PostgreSQL cannot start with the files. */
public final class RewindCheck {
    private RewindCheck() {}

    /**
     * Fails if pg_rewind cannot read the primary's files, or cannot write to this server's files. The message names the
     * file.
     *
     * @param data a data directory, also of a running server
     * @throws SourceServer.UnsuitableException if the cause is on the primary
     */
    public static void run(SourceServer source, Path data) throws IOException, InterruptedException {
        checkWritable(data);
        checkChecksums(source, data);
        checkSpace(source.checkRewind(Tablespaces.locations(data).keySet()), data);
    }

    /**
     * pg_rewind copies only the pages that differ, but all of {@code pg_control}. With that of a primary with data
     * checksums, the other pages of this server could no longer be read.
     */
    private static void checkChecksums(SourceServer source, Path data) throws IOException, InterruptedException {
        if (!source.query("SHOW data_checksums").equals("off")
                && !ControlData.read(source.programs(), data).hasChecksums()) {
            throw new SourceServer.UnsuitableException("the primary has data checksums, and this server does not");
        }
    }

    /** The exchange also moves these files, so a copy needs the same. */
    public static void checkWritable(Path data) throws IOException {
        requireWritable(data);
        for (Path entry : DurableFile.list(data)) {
            if (ServerFiles.isData(entry)) {
                Files.walkFileTree(entry.toRealPath(), new WritableFiles());
            }
        }
        for (Path tablespace : Tablespaces.directories(data)) {
            requireWritable(tablespace);
            for (Path directory : Tablespaces.files(tablespace, new ServerFiles(data).version())) {
                Files.walkFileTree(directory, new WritableFiles());
            }
        }
    }

    private static void requireWritable(Path file) throws IOException {
        if (!Files.isWritable(file) && Files.exists(file)) {
            throw new IOException(
                    "this server cannot write to \"" + file + "\". Correct its owner, permissions or attributes");
        }
    }

    /** A running server deletes files meanwhile. */
    private static final class WritableFiles extends SimpleFileVisitor<Path> {
        @Override
        public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) throws IOException {
            if (directory.endsWith("lost+found")) {
                return FileVisitResult.SKIP_SUBTREE;
            }
            requireWritable(directory);
            return FileVisitResult.CONTINUE;
        }

        @Override
        public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
            if (attributes.isRegularFile()) {
                requireWritable(file);
            }
            return FileVisitResult.CONTINUE;
        }

        @Override
        public FileVisitResult visitFileFailed(Path file, IOException failure) throws IOException {
            if (failure instanceof NoSuchFileException || file.endsWith("lost+found")) {
                return FileVisitResult.CONTINUE;
            }
            throw failure;
        }
    }

    /**
     * pg_rewind copies new and longer files. It also copies the primary's settings and log files, although they are not
     * used.
     */
    private static void checkSpace(Map<String, Long> sizes, Path data) throws IOException {
        final FreeSpace space = new FreeSpace();
        for (Map.Entry<String, Long> file : sizes.entrySet()) {
            final Path local = data.resolve(file.getKey());
            final boolean replaced =
                    ServerFiles.isData(data.resolve(Path.of(file.getKey()).getName(0)));
            final long growth = file.getValue() - (replaced ? local.toFile().length() : 0);
            if (growth > 0) {
                space.add(local.getParent(), growth);
            }
        }
        space.require("pg_rewind", "Otherwise it could stop in the middle");
    }
}
