package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Moves the files of the server to a folder and back. Both methods can be repeated after a crash in the middle.
 * Meanwhile, the server does not start without pgraft ({@code native/failover/settings/guard.c}).
 *
 * <p>{@code PG_VERSION} and {@code global/pg_control} are always in place. Without them, PostgreSQL would exit before
 * it loads pgraft, and nothing could finish the exchange.
 */
record Exchange(ServerFiles files, FileChanges changes) {
    private static final String CONTROL = "pg_control";
    private static final String VERSION = "PG_VERSION";

    private static boolean isOther(Path file, String name) {
        return !file.getFileName().toString().equals(name);
    }

    /** Moves the server's files to a folder. A server could be started there. */
    void moveOut(String name) throws IOException {
        final Path data = files.data();
        final Path folder = files.folder(name);
        final Path global = data.resolve("global");
        changes.createDirectory(folder.resolve("global"));
        changes.createDirectory(files.walFolder(name));
        changes.moveAll(global, folder.resolve("global"), file -> isOther(file, CONTROL));
        changes.write(folder.resolve("global").resolve(CONTROL), Files.readAllBytes(global.resolve(CONTROL)));
        changes.write(folder.resolve(VERSION), Files.readAllBytes(data.resolve(VERSION)));
        changes.moveAll(
                data.resolve("pg_wal"),
                files.walFolder(name),
                file -> isOther(file, ServerFiles.WORK) && isOther(file, "lost+found"));
        changes.link(folder.resolve("pg_wal"), folder.relativize(files.walFolder(name)));
        Tablespaces.moveOut(files, name, changes);
        changes.moveAll(data, folder, ServerFiles::isMoved);
    }

    /**
     * PostgreSQL starts only if {@code PG_VERSION} and {@code pg_control} both belong to its release. So both become
     * links through one further link, which then changes in a single step. {@link #moveIn} makes them files again.
     */
    void changeRelease(String from, String to) throws IOException {
        final Path release = releaseLink();
        changes.link(release, files.work().relativize(files.folder(from)));
        for (String name : List.of(VERSION, "global/" + CONTROL)) {
            final Path file = files.data().resolve(name);
            changes.relink(file, file.getParent().relativize(release.resolve(name)));
        }
        changes.relink(release, files.work().relativize(files.folder(to)));
    }

    private Path releaseLink() {
        return files.work().resolve("release");
    }

    /** Moves the files of a folder to their places. */
    void moveIn(String name) throws IOException {
        final Path data = files.data();
        final Path folder = files.folder(name);
        final Path global = folder.resolve("global");
        changes.moveAll(files.walFolder(name), data.resolve("pg_wal"), file -> true);
        Tablespaces.moveIn(files, name, changes);
        changes.moveAll(folder, data, ServerFiles::isMoved);
        changes.moveAll(global, data.resolve("global"), file -> isOther(file, CONTROL));
        changes.replace(global.resolve(CONTROL), data.resolve("global").resolve(CONTROL));
        if (Files.isSymbolicLink(data.resolve(VERSION))) {
            changes.write(data.resolve(VERSION), Files.readAllBytes(folder.resolve(VERSION)));
        }
        changes.delete(releaseLink());
    }
}
