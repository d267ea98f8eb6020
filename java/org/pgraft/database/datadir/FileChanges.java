package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.function.Predicate;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;

/**
 * Changes files so that each method can be repeated after a crash in the middle. The changes are durable when a method
 * returns. Tests stop it before each single change.
 */
class FileChanges {
    /** Called before each change of the file system. */
    void beforeChange() {}

    /** Creates a directory and its parents. */
    void createDirectory(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            createDirectory(directory.getParent());
            beforeChange();
            DurableFile.createDirectory(directory);
            sync(directory.getParent());
        }
    }

    /** Replaces a file atomically. */
    void write(Path file, byte[] content) throws IOException {
        final Path temporary = file.resolveSibling(file.getFileName() + ".new");
        beforeChange();
        DurableFile.create(temporary, content);
        beforeChange();
        DurableFile.rename(temporary, file, DirectorySync.FSYNC);
    }

    void write(Path file, String content) throws IOException {
        write(file, content.getBytes(StandardCharsets.UTF_8));
    }

    void delete(Path file) throws IOException {
        if (Files.exists(file)) {
            beforeChange();
            Files.delete(file);
            sync(file.getParent());
        }
    }

    void link(Path link, Path target) throws IOException {
        if (!Files.exists(link, LinkOption.NOFOLLOW_LINKS)) {
            beforeChange();
            Files.createSymbolicLink(link, target);
            sync(link.getParent());
        }
    }

    /** Replaces a symbolic link or a file by a link. */
    void relink(Path link, Path target) throws IOException {
        if (!Files.isSymbolicLink(link) || !Files.readSymbolicLink(link).equals(target)) {
            final Path changed = link.resolveSibling(link.getFileName() + ".new");
            Files.deleteIfExists(changed);
            beforeChange();
            Files.createSymbolicLink(changed, target);
            beforeChange();
            Files.move(changed, link, StandardCopyOption.ATOMIC_MOVE);
            sync(link.getParent());
        }
    }

    /** Moves a file to another directory, and replaces the one there. */
    void replace(Path from, Path to) throws IOException {
        if (Files.exists(from)) {
            beforeChange();
            Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
            sync(to.getParent());
            sync(from.getParent());
        }
    }

    /** Moves the selected entries of a directory to another one. */
    void moveAll(Path from, Path to, Predicate<Path> selected) throws IOException {
        for (Path entry : DurableFile.list(from)) {
            if (selected.test(entry)) {
                beforeChange();
                move(entry, to.resolve(entry.getFileName()));
            }
        }
        sync(to);
        sync(from);
    }

    private static void move(Path from, Path to) throws IOException {
        if (Files.isDirectory(to, LinkOption.NOFOLLOW_LINKS)
                && Files.isDirectory(from, LinkOption.NOFOLLOW_LINKS)
                && DurableFile.list(from).isEmpty()) {
            // PostgreSQL creates missing directories before it finds out that it cannot start.
            Files.delete(from);
        } else {
            Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
        }
    }

    private void sync(Path directory) throws IOException {
        beforeChange();
        DurableFile.sync(directory);
    }
}
