package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.pgraft.database.datadir.OfflinePlan.Action;
import org.pgraft.database.datadir.OfflinePlan.Step;
import org.pgraft.database.datadir.ServerFiles.Kind;
import org.pgraft.shared.postgres.WalEnd;
import org.pgraft.shared.version.LaterVersionException;

/** Carries out the {@link OfflinePlan} in the data directory of a stopped server. */
public final class Offline {
    /** The state of a server in {@code pg_control}: shut down in recovery, in recovery. */
    private static final Set<Integer> STANDBY = Set.of(2, 5);

    private static final int STATE_OFFSET = 16;

    private final ServerFiles files;
    private final FileChanges changes;
    private final InstalledPrograms programs;
    private final Exchange exchange;

    Offline(ServerFiles files, FileChanges changes, InstalledPrograms programs) {
        this.files = files;
        this.changes = changes;
        this.programs = programs;
        this.exchange = new Exchange(files, changes);
    }

    /**
     * Runs in the data directory.
     *
     * @param arguments the directory of PostgreSQL's programs
     */
    public static void main(String[] arguments) throws IOException {
        final InstalledPrograms programs = new InstalledPrograms(Path.of(arguments[0]));
        final Thread main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(programs, main)));
        try {
            new Offline(new ServerFiles(Path.of("").toAbsolutePath()), new FileChanges(), programs).run();
        } catch (LaterVersionException e) {
            log(e.getMessage() + ". Install that version; the server then continues.");
            // Not exit(), because the hook would wait for this thread.
            Runtime.getRuntime().halt(1);
        } catch (InterruptedException e) {
            log("the next start continues to change the data directory");
        }
    }

    /** The server shall stop. The files are then left in a state in which they can be used, if possible. */
    private static void stop(InstalledPrograms programs, Thread main) {
        programs.stop();
        try {
            main.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Writes to the server's original error output. The server's logging is not running yet. */
    static void log(String text) {
        System.err.println("pgraft: " + text);
    }

    /** Carries out all remaining steps. */
    void run() throws IOException, InterruptedException {
        OfflinePlan plan = OfflinePlan.read(files);
        while (!plan.steps().isEmpty()) {
            plan = next(plan);
            plan.write(files, changes);
        }
    }

    /** Carries out the first step, and returns what remains. */
    private OfflinePlan next(OfflinePlan plan) throws IOException, InterruptedException {
        final Step step = plan.steps().get(0);
        final String folder = step.folder();
        switch (step.action()) {
            case OUT -> {
                if (ServerFiles.mayBeDeleted(folder) && !Files.exists(files.folder(folder)) && !wasStandby()) {
                    return keepInstead(plan);
                }
                exchange.moveOut(folder);
            }
            case RELEASE -> exchange.changeRelease(step.argument(), folder);
            case IN -> exchange.moveIn(folder);
            case MARK -> {
                log("this server is a new copy of the primary");
                changes.write(files.copiedMark(), "");
            }
            case CREATE -> {
                log("creating a server without data, which runs until it has copied the primary");
                files.delete(Kind.EMPTY);
                changes.createDirectory(files.folders());
                changes.createDirectory(files.walFolders());
                programs.create(files.folder(folder), files.walFolder(folder));
            }
            case REWIND -> {
                return rewind(plan);
            }
            case DELETE -> files.delete(folder);
        }
        return plan.withoutFirst();
    }

    /**
     * The replaced files were found to have no data that the primary lacks. A standby writes nothing, but somebody may
     * have started the server without pgraft since then.
     */
    private boolean wasStandby() throws IOException {
        final byte[] control = Files.readAllBytes(files.data().resolve("global/pg_control"));
        return STANDBY.contains(
                ByteBuffer.wrap(control).order(ByteOrder.nativeOrder()).getInt(STATE_OFFSET));
    }

    private OfflinePlan keepInstead(OfflinePlan plan) {
        final Step first = plan.steps().get(0);
        final String kept = files.unused(Kind.OLD, WalEnd.EMPTY);
        return new OfflinePlan(plan.steps().stream()
                .map(step -> step.equals(first) ? new Step(Action.OUT, kept) : step)
                .toList());
    }

    private OfflinePlan rewind(OfflinePlan plan) throws IOException, InterruptedException {
        final Step step = plan.steps().get(0);
        final Path folder = files.folder(step.folder());
        log("removing the changes that the primary does not have");
        if (!programs.prepareRewind(folder, step.argument())) {
            return plan.withoutFirst();
        }
        // A killed pg_rewind leaves files that cannot be used. So the recorded plan is to start without data. It
        // applies from now on, although pg_rewind first only reads, because its first change cannot be awaited.
        final OfflinePlan withoutData = OfflinePlan.startEmpty(files.unused(Kind.EMPTY, WalEnd.EMPTY));
        withoutData.write(files, changes);
        final Path control = folder.resolve("global/pg_control");
        final byte[] original = Files.readAllBytes(control);
        if (Rewind15.applies(folder)) {
            changes.write(control, Rewind15.withCurrentTimeline(original));
        }
        return switch (programs.rewind(folder, step.argument())) {
            case DONE -> plan.withoutFirst();
            case UNCHANGED -> {
                changes.write(control, original);
                yield plan.withoutFirst();
            }
            case CANCELED -> {
                changes.write(control, original);
                yield OfflinePlan.postponeRewind(step.folder());
            }
            case INCOMPLETE -> withoutData;
        };
    }
}
