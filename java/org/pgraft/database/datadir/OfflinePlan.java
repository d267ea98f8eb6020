package org.pgraft.database.datadir;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.pgraft.shared.version.Version;

/**
 * What remains to be done in the data directory before the server can start. It is a file, so a start after a crash
 * continues. Its first line is the oldest version of pgraft that can carry it out, because the installed version reads
 * what the running one has written. Immutable.
 *
 * @param steps the steps in their order
 */
public record OfflinePlan(List<Step> steps) {
    /** What a step does with a folder. */
    enum Action {
        /** Move the server's files to the folder. */
        OUT,
        /** Change to the release of the folder. The argument is the folder with the previous files. */
        RELEASE,
        /** Move the folder's files to their places. */
        IN,
        /** Rewind the files in the folder. The argument is the connection string of the primary, with a database. */
        REWIND,
        /** Create a server without data in the folder. */
        CREATE,
        /** Record that the server is a new copy. */
        MARK,
        /** Delete a folder whose files have returned to their places. */
        DELETE
    }

    /** A step. */
    record Step(Action action, String folder, String argument) {
        Step(Action action, String folder) {
            this(action, folder, "");
        }
    }

    public OfflinePlan {
        steps = List.copyOf(steps);
    }

    /** Replaces the server's files by a copy of the primary. */
    public static OfflinePlan copy(String replaced, String copy) {
        return new OfflinePlan(
                List.of(new Step(Action.OUT, replaced), new Step(Action.IN, copy), new Step(Action.MARK, copy)));
    }

    /** Replaces the server's files by a server without data. */
    static OfflinePlan makeRoom(String replaced, String empty) {
        return new OfflinePlan(
                List.of(new Step(Action.OUT, replaced), new Step(Action.CREATE, empty), new Step(Action.IN, empty)));
    }

    /** Replaces the server's files by those of a cutover, which can have another release. */
    public static OfflinePlan cutOver(String replaced, String folder) {
        return new OfflinePlan(List.of(
                new Step(Action.OUT, replaced),
                new Step(Action.RELEASE, folder, replaced),
                new Step(Action.IN, folder)));
    }

    /** Whether the recorded plan needs a folder. */
    public static boolean uses(ServerFiles files, String folder) throws IOException {
        return read(files).steps().stream().anyMatch(step -> step.folder().equals(folder));
    }

    /** Rewinds the server's files. pg_rewind deletes files that the primary does not have, so it runs in a folder. */
    public static OfflinePlan rewind(String folder, String primary) {
        return new OfflinePlan(List.of(
                new Step(Action.OUT, folder), new Step(Action.REWIND, folder, primary), new Step(Action.IN, folder)));
    }

    /** The server has only files that pg_rewind has changed in part. */
    static OfflinePlan startEmpty(String empty) {
        return new OfflinePlan(List.of(new Step(Action.CREATE, empty), new Step(Action.IN, empty)));
    }

    /**
     * The rewind shall begin again later. Otherwise, the folder would count as a failure; see {@code ServerRebuild}.
     */
    static OfflinePlan postponeRewind(String folder) {
        return new OfflinePlan(List.of(new Step(Action.IN, folder), new Step(Action.DELETE, folder)));
    }

    OfflinePlan withoutFirst() {
        return new OfflinePlan(steps.subList(1, steps.size()));
    }

    private static Path file(ServerFiles files) {
        return files.work().resolve("plan");
    }

    /** Whether the server must restart to carry out a plan. */
    public static boolean exists(ServerFiles files) {
        return Files.exists(file(files));
    }

    /** Reads the plan; it is empty if there is no file. */
    static OfflinePlan read(ServerFiles files) throws IOException {
        final List<Step> steps = new ArrayList<>();
        if (exists(files)) {
            final List<String> lines = Files.readAllLines(file(files));
            Version.require(lines.isEmpty() ? "" : lines.get(0), "file \"" + file(files) + "\"");
            for (String line : lines.subList(1, lines.size())) {
                final String[] words = line.split(" ", 3);
                steps.add(new Step(Action.valueOf(words[0]), words[1], words[2]));
            }
        }
        return new OfflinePlan(steps);
    }

    /** Records the plan. From now on, the server starts only after it was carried out. */
    public void write(ServerFiles files) throws IOException {
        write(files, new FileChanges());
    }

    void write(ServerFiles files, FileChanges changes) throws IOException {
        if (steps.isEmpty()) {
            changes.delete(file(files));
            return;
        }
        changes.createDirectory(files.work());
        changes.write(
                file(files),
                steps.stream()
                        .map(step -> step.action() + " " + step.folder() + " "
                                + step.argument().replace('\n', ' ') + "\n")
                        .collect(Collectors.joining("", Version.V1_0 + "\n", "")));
    }

    /** Removes the plan, if no step was carried out yet. */
    public static void cancel(ServerFiles files) throws IOException {
        // Only the version that has written a plan knows whether it can be given up.
        read(files);
        new OfflinePlan(List.of()).write(files);
    }
}
