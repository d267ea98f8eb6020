package org.pgraft.database.datadir;

import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.pgraft.node.runtime.EngineThreads;

/**
 * Ends the work on a folder before it fills a file system of the server. {@link FreeSpace} is not enough: the replay of
 * WAL writes an unknown amount, and the server needs more space meanwhile. Immutable.
 *
 * @param reserveMax the bytes that must stay free; on a small file system, a tenth is enough
 */
public record SpaceWatch(ServerFiles files, long reserveMax) {
    private static final long POLL_MILLIS = 20;

    /** A file system that the work does not use can have been almost full before. */
    private static final long TOLERANCE_BYTES = 1 << 20;

    /** It must end after an interrupt. */
    public interface Work {
        void run() throws IOException, InterruptedException;
    }

    /** For work that must leave space for the changes of clients. */
    public static SpaceWatch forClients(ServerFiles files) {
        return new SpaceWatch(files, 2L << 30);
    }

    /** For a server that is useless without the new files. It must still be able to write the Raft log. */
    public static SpaceWatch forRebuild(ServerFiles files) {
        return new SpaceWatch(files, 32 << 20);
    }

    /**
     * Runs the work in another thread, which has ended when this method returns. After a failure, the caller must
     * delete the folder.
     *
     * @param user what needs the space, for the message
     */
    public void run(String user, Work work) throws IOException, InterruptedException {
        final FutureTask<Void> task = new FutureTask<>(() -> {
            work.run();
            return null;
        });
        final Thread thread = EngineThreads.daemon(Thread.currentThread().getName() + "-files", task);
        final Map<File, Long> mostFree = new HashMap<>();
        thread.start();
        try {
            while (thread.isAlive()) {
                check(user, mostFree);
                thread.join(POLL_MILLIS);
            }
            task.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        } finally {
            end(thread);
        }
    }

    private void check(String user, Map<File, Long> mostFree) throws IOException {
        for (File place : places()) {
            // Both sizes are 0 if the directory has just been deleted.
            final long free = place.getUsableSpace();
            final long reserve = Math.min(reserveMax, place.getTotalSpace() / 10);
            if (free < Math.min(reserve, mostFree.merge(place, free, Math::max) - TOLERANCE_BYTES)) {
                throw new IOException(user + " was stopped, because it would use up the free disk space in \""
                        + place.getCanonicalPath().replaceFirst("/" + ServerFiles.WORK + "/.*", "") + "\". "
                        + (reserve >> 20) + " MB must remain for the server. Free disk space there");
            }
        }
    }

    /** The replay can add tablespaces. */
    private List<File> places() {
        final File data = files.data().toFile();
        final List<File> places = new ArrayList<>(List.of(data, new File(data, "pg_wal")));
        Stream.concat(Stream.of(data), entries(files.folders()))
                .flatMap(folder -> entries(folder.toPath().resolve("pg_tblspc")))
                .forEach(places::add);
        return places;
    }

    /** The work can delete a directory at any time. */
    private static Stream<File> entries(Path directory) {
        return Stream.ofNullable(directory.toFile().listFiles()).flatMap(Stream::of);
    }

    private static void end(Thread thread) {
        boolean interrupted = false;
        thread.interrupt();
        while (thread.isAlive()) {
            try {
                thread.join();
            } catch (InterruptedException e) {
                interrupted = true;
                thread.interrupt();
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
