package org.pgraft.consensus.backup;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.runtime.StoreFailedException;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.version.LaterVersionException;
import org.pgraft.store.DetachedStore;
import org.pgraft.store.Store;
import org.pgraft.store.StoreClosedException;
import org.pgraft.store.files.SnapshotWriter;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes and verifies backups ({@link BackupFile}). A new backup is checked key by key before it is written to its
 * file.
 *
 * <p>All work runs on one executor thread, one operation at a time, because the staging directory has room for one
 * copy. An operation can take minutes; log entries are applied meanwhile. The deadline of the request is checked
 * between steps.
 */
public final class Backups {
    private static final Logger LOG = LoggerFactory.getLogger(Backups.class);

    private final String clusterId;
    private final int self;
    private final ServerPath paths;
    private final Path staging;
    private final LongSupplier wallMillis;
    private final BooleanSupplier trustsConfiguration;
    private final Executor executor;

    /**
     * @param paths checks file names
     * @param staging directory for copies; only code on the same executor may use it
     * @param trustsConfiguration whether backups may contain the configuration of the cluster
     * @param executor must have exactly one thread
     */
    public Backups(
            String clusterId,
            int self,
            ServerPath paths,
            Path staging,
            LongSupplier wallMillis,
            BooleanSupplier trustsConfiguration,
            Executor executor) {
        this.clusterId = clusterId;
        this.self = self;
        this.paths = paths;
        this.staging = staging;
        this.wallMillis = wallMillis;
        this.trustsConfiguration = trustsConfiguration;
        this.executor = executor;
    }

    /** Writes the current state of a store to a new file. The response describes the backup. */
    public CompletableFuture<ByteBuffer> write(Store store, String path, BooleanSupplier expired) {
        return work(() -> {
            final Path target = paths.toWrite(path);
            SnapshotWriter.write(store, staging);
            final DetachedStore.Content content = content(staging, "the store of this server is corrupted");
            if (!trustsConfiguration.getAsBoolean() && DetachedStore.removeConfiguration(staging)) {
                LOG.warn("the backup omits the configuration of the cluster, because this node does not use it");
            }
            final BackupFacts facts = new BackupFacts(
                    clusterId, self, content.position(), content.revision(), content.keys(), wallMillis.getAsLong());
            final Backup written = BackupFile.write(target, facts, DetachedStore.file(staging), expired);
            LOG.info(
                    "wrote backup \"{}\" at log index {}",
                    target,
                    content.position().index());
            return written.response();
        });
    }

    /** Reads and verifies a backup. The response describes it. */
    public CompletableFuture<ByteBuffer> verify(String path, BooleanSupplier expired) {
        return work(() -> unpack(paths.toRead(path), staging, expired).response());
    }

    /**
     * Reads and verifies a backup, and extracts its store to an empty directory.
     *
     * @throws PgraftException if the backup cannot be used
     */
    static Backup unpack(Path file, Path directory, BooleanSupplier expired) throws PgraftException, IOException {
        final Backup backup = BackupFile.extract(file, DetachedStore.file(directory), expired);
        final String message = "backup \"" + file + "\" is corrupted";
        final DetachedStore.Content content = content(directory, message);
        final BackupFacts facts = backup.facts();
        if (!content.equals(new DetachedStore.Content(facts.position(), facts.revision(), facts.keys()))) {
            throw new PgraftException(Errors.corrupted(message, "The header does not match the content."));
        }
        return backup;
    }

    private static DetachedStore.Content content(Path directory, String message) throws PgraftException {
        try {
            return DetachedStore.check(directory);
        } catch (StoreFailedException e) {
            final Optional<LaterVersionException> later = LaterVersionException.in(e);
            if (later.isPresent()) {
                throw new PgraftException(
                        SqlState.NOT_SUPPORTED,
                        later.get().getMessage(),
                        "",
                        "Use the version of pgraft that wrote the backup, or a newer one.");
            }
            LOG.warn("{}", message, e);
            throw new PgraftException(Errors.corrupted(message, e.getMessage() + "."));
        }
    }

    ServerPath paths() {
        return paths;
    }

    /** The directory for copies. Only operations of {@link #work} may use it. */
    public Path staging() {
        return staging;
    }

    /** An operation that uses the staging directory. */
    @FunctionalInterface
    public interface Work {
        ByteBuffer run() throws PgraftException, IOException;
    }

    /**
     * Runs an operation with an empty staging directory. Errors are responses; the future never completes
     * exceptionally.
     */
    public CompletableFuture<ByteBuffer> work(Work work) {
        return EngineThreads.respond(executor, () -> {
            try {
                DurableFile.deleteContent(staging);
                try {
                    return work.run();
                } finally {
                    DurableFile.deleteContent(staging);
                }
            } catch (PgraftException e) {
                return Responses.error(e.failure());
            } catch (StoreClosedException e) {
                return Responses.error(Errors.stopping());
            } catch (IOException e) {
                LOG.info("could not read or write a backup", e);
                return Responses.error(Errors.file(e));
            } catch (UncheckedIOException e) {
                LOG.info("could not read or write a backup", e);
                return Responses.error(Errors.file(e.getCause()));
            } catch (RuntimeException e) {
                LOG.error("a backup failed", e);
                return Responses.error(
                        Errors.wrongState("the backup failed: " + e, "Check the server log for the reason."));
            }
        });
    }
}
