package org.pgraft.tool.setup;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.DebianCluster;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Plan;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.LocalServer;
import org.pgraft.tool.machine.PathTrust;
import org.pgraft.tool.machine.RootHelper;
import org.pgraft.tool.root.NewNames;
import org.pgraft.tool.root.RenamingSteps;

/**
 * Gives the files of a stopped server in Debian's layout the name of another release. Each step can be repeated. The
 * data directory moves first, and {@code postgresql.conf} changes last, so the server cannot start in between.
 *
 * <p>The user of the server changes its files. Root changes only files in its own directories, and the new text
 * consists of the two names.
 *
 * @param data the data directory before the change
 * @param movesData whether that moves, with the directories of pgraft next to it
 */
record Renaming(DebianCluster from, DebianCluster to, Path data, boolean movesData) {
    private static final String MAIN_FILE = "postgresql.conf";
    private static final String AUTO_FILE = "postgresql.auto.conf";

    static Renaming of(DebianCluster from, int release, Path data) throws IOException {
        final DebianCluster to = new DebianCluster(release, from.name());
        return new Renaming(from, to, data, data.equals(from.defaultData()) && canMove(data, to.defaultData()));
    }

    /** Reads the text of {@link RenamingSteps#JOURNAL}, whose first line is the user. */
    static Renaming fromJournal(String journal) {
        final String[] lines = journal.split("\n", 5);
        return new Renaming(
                DebianCluster.withConfig(Path.of(lines[1])).orElseThrow(),
                DebianCluster.withConfig(Path.of(lines[2])).orElseThrow(),
                Path.of(lines[4]),
                Boolean.parseBoolean(lines[3]));
    }

    /** Mount points stay, and so do directories that links lead to. */
    private static boolean canMove(Path data, Path target) throws IOException {
        final List<Path> fixed = new ArrayList<>();
        for (String mount : Files.readAllLines(Path.of("/proc/self/mountinfo"), StandardCharsets.ISO_8859_1)) {
            fixed.add(Path.of(mount.split(" ", -1)[4]));
        }
        final List<Path> links = new ArrayList<>(DurableFile.list(data.resolve("pg_tblspc")));
        links.add(data.resolve("pg_wal"));
        for (Path link : links) {
            if (Files.isSymbolicLink(link)) {
                fixed.add(link.resolveSibling(Files.readSymbolicLink(link)).normalize());
            }
        }
        return Stream.of(data, target)
                .map(Path::getParent)
                .noneMatch(parent ->
                        Files.isSymbolicLink(parent) || fixed.stream().anyMatch(path -> path.startsWith(parent)));
    }

    LocalServer before() {
        return new LocalServer(data, from.config());
    }

    LocalServer after() {
        return new LocalServer(movesData ? to.defaultData() : data, to.config());
    }

    private NewNames names() {
        return new NewNames(from, to, movesData);
    }

    /** Requests one of the {@link RenamingSteps}. */
    void askRoot(String step, Path path) throws IOException, InterruptedException {
        RootHelper.call(step, from.config(), to.release(), movesData, path);
    }

    private static Path log(DebianCluster cluster) {
        return Path.of("/var/log/postgresql/postgresql-" + cluster.instance() + ".log");
    }

    void describe(Plan plan) {
        names().moves().forEach((old, next) -> {
            if (Files.exists(old)) {
                plan.note("  move " + old + " to " + next);
            }
        });
        if (!movesData) {
            plan.note("  the data stays in " + data + "; do not delete this directory");
        }
    }

    /** Fails if {@link #apply} would, or if it would leave an old path in the settings. */
    void check() throws IOException, InterruptedException {
        for (Map.Entry<Path, Path> move : names().moves().entrySet()) {
            final Path parent = move.getValue().getParent();
            requireWritable(move.getKey().getParent());
            requireWritable(Files.exists(parent) ? parent : parent.getParent());
            if (Files.exists(move.getValue(), LinkOption.NOFOLLOW_LINKS)) {
                throw ToolException.failed(
                        move.getValue() + " exists already",
                        "Move it away if no server uses it, and repeat the command.");
            }
        }
        final List<Path> files = configFiles(before());
        for (Path file : files) {
            if (names().changes(file)) {
                requireWritable(file.toRealPath().getParent());
            }
        }
        for (ConfigFiles.Setting setting : ConfigFiles.of(before()).settings()) {
            if (!files.contains(setting.file())
                    && !names().renamed(setting.value()).equals(setting.value())) {
                throw ToolException.failed(
                        setting.name() + " in " + setting.file() + " names a directory of " + from,
                        "Use a relative path or another directory, and repeat the command.");
            }
        }
    }

    private static void requireWritable(Path directory) throws IOException {
        if (!Files.isWritable(directory)) {
            throw new AccessDeniedException(directory.toString());
        }
    }

    private static List<Path> configFiles(LocalServer server) throws IOException {
        try (Stream<Path> files = Files.walk(server.config(), FileVisitOption.FOLLOW_LINKS)) {
            return Stream.concat(files, Stream.of(server.data().resolve(AUTO_FILE)))
                    .filter(file -> file.toString().endsWith(".conf") || file.endsWith("environment"))
                    .filter(Files::isRegularFile)
                    .sorted(Comparator.comparing(file -> file.endsWith(MAIN_FILE)))
                    .toList();
        }
    }

    void apply() throws IOException, InterruptedException {
        for (Map.Entry<Path, Path> move : names().moves().entrySet()) {
            NewNames.move(move.getKey(), move.getValue());
        }
        if (Files.isWritable(log(from)) && Files.notExists(log(to))) {
            NewNames.move(log(from), log(to));
        }
        if (Service.hasSystemd()) {
            askRoot(RenamingSteps.RENAME_UNIT, data);
        }
        if (movesData) {
            renameInPgBackRest();
        }
        Files.deleteIfExists(to.launcher());
        for (Path file : configFiles(after())) {
            names().rewrite(file);
        }
    }

    /** With pg1-host, the path is that of another machine. */
    private void renameInPgBackRest() throws IOException, InterruptedException {
        for (Path file : NewNames.pgBackRestFiles()) {
            if (!Files.isRegularFile(file) || !Files.isReadable(file) || !names().changes(file)) {
                continue;
            }
            if (!Files.isSymbolicLink(file) && !NewNames.read(file).matches("(?s).*\\n\\s*pg1-host.*")) {
                if (PathTrust.of(file.getParent()).isOnlyForRoot()) {
                    askRoot(RenamingSteps.RENAME_IN_PGBACKREST, file);
                } else {
                    names().rewritePgBackRest(file);
                }
            }
            if (names().changes(file)) {
                Output.warn(file + " still names a directory of " + from + "; correct it");
            }
        }
    }
}
