package org.pgraft.tool.setup;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.pgraft.config.DebianCluster;
import org.pgraft.disk.DurableFile;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.Plan;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.LocalServer;
import org.pgraft.tool.machine.Programs;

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
    private static final List<String> DIRECTORIES = List.of("", ".pgraft", ".credentials");
    private static final String END_OF_NAME = "(?![\\w.-])";
    private static final String MAIN_FILE = "postgresql.conf";
    private static final String AUTO_FILE = "postgresql.auto.conf";

    static Renaming of(DebianCluster from, int release, Path data) throws IOException {
        final DebianCluster to = new DebianCluster(release, from.name());
        return new Renaming(from, to, data, data.equals(from.defaultData()) && canMove(data, to.defaultData()));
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

    /** The directories that move, in their order, with their new paths. */
    private Map<Path, Path> moves() {
        final Map<Path, Path> moves = new LinkedHashMap<>();
        if (movesData) {
            DIRECTORIES.forEach(
                    suffix -> moves.put(Path.of(from.defaultData() + suffix), Path.of(to.defaultData() + suffix)));
        }
        moves.put(from.config(), to.config());
        return moves;
    }

    private static Path log(DebianCluster cluster) {
        return Path.of("/var/log/postgresql/postgresql-" + cluster.instance() + ".log");
    }

    /** Returns a configuration with the new names. */
    String renamed(String text) {
        String result = text.replace(from.launcherOption(), "")
                .replace("'" + from + "'", "'" + to + "'")
                .replace("/" + from.instance() + ".pid", "/" + to.instance() + ".pid");
        for (Map.Entry<Path, Path> move : moves().entrySet()) {
            result = result.replaceAll(
                    "(?<![\\w.])" + Pattern.quote(move.getKey().toString()) + END_OF_NAME,
                    move.getValue().toString());
        }
        return result;
    }

    void describe(Plan plan) {
        moves().forEach((old, next) -> {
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
        for (Map.Entry<Path, Path> move : moves().entrySet()) {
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
            if (!renamed(read(file)).equals(read(file))) {
                requireWritable(file.toRealPath().getParent());
            }
        }
        for (ConfigFiles.Setting setting : ConfigFiles.of(before()).settings()) {
            if (!files.contains(setting.file()) && !renamed(setting.value()).equals(setting.value())) {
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
        for (Map.Entry<Path, Path> move : moves().entrySet()) {
            move(move.getKey(), move.getValue());
        }
        if (Files.isWritable(log(from)) && Files.notExists(log(to))) {
            move(log(from), log(to));
        }
        if (Service.hasSystemd()) {
            Account.asRoot(this::renameUnit);
        }
        if (movesData) {
            renameInPgBackRest();
        }
        Files.deleteIfExists(to.launcher());
        for (Path file : configFiles(after())) {
            rewrite(file);
        }
    }

    /** A copy to another file system would not be atomic. */
    private static void move(Path old, Path next) throws IOException {
        if (Files.exists(old, LinkOption.NOFOLLOW_LINKS)) {
            createDirectory(next.getParent());
            Files.move(old, next, StandardCopyOption.ATOMIC_MOVE);
            DurableFile.sync(next.getParent());
            DurableFile.sync(old.getParent());
        }
    }

    private static void createDirectory(Path directory) throws IOException {
        if (Files.notExists(directory)) {
            Files.setPosixFilePermissions(
                    Files.createDirectory(directory), PosixFilePermissions.fromString("rwxr-xr-x"));
            DurableFile.sync(directory.getParent());
        }
    }

    private static String read(Path file) throws IOException {
        return Files.readString(file, StandardCharsets.ISO_8859_1);
    }

    private void rewrite(Path file) throws IOException {
        final String text = read(file);
        if (!renamed(text).equals(text)) {
            DurableFile.replace(
                    file.toRealPath(),
                    renamed(text).getBytes(StandardCharsets.ISO_8859_1),
                    PosixFilePermissions.toString(Files.getPosixFilePermissions(file)));
        }
    }

    private String renameUnit() throws IOException, InterruptedException {
        final Path additions = Service.UNITS.resolve(from.unit() + ".d");
        final Path next = Service.UNITS.resolve(to.unit() + ".d");
        final Map<Path, Path> files = new LinkedHashMap<>();
        files.put(Service.UNITS.resolve(from.unit()), Service.UNITS.resolve(to.unit()));
        DurableFile.list(additions).forEach(file -> files.put(file, next.resolve(file.getFileName())));
        for (Map.Entry<Path, Path> file : files.entrySet()) {
            if (Files.isRegularFile(file.getKey(), LinkOption.NOFOLLOW_LINKS)) {
                rewrite(file.getKey());
            }
            move(file.getKey(), file.getValue());
        }
        Files.deleteIfExists(additions);
        // Debian's unit waits only for the file system of the directory with its own name.
        if (!movesData && data.equals(from.defaultData())) {
            createDirectory(next);
            DurableFile.replace(
                    next.resolve("pgraft-mounts.conf"),
                    ("[Unit]\nRequiresMountsFor=" + from.defaultData() + "\n").getBytes(StandardCharsets.UTF_8),
                    "rw-r--r--");
        }
        if (Programs.run("systemctl", "is-enabled", from.unit()).output().equals("enabled")) {
            Service.systemctl("enable", to.unit());
            Service.systemctl("disable", from.unit());
        }
        return Service.systemctl("daemon-reload");
    }

    /** With pg1-host, the path is that of another machine. sed keeps the owner of the file. */
    private void renameInPgBackRest() throws IOException, InterruptedException {
        final List<Path> files = new ArrayList<>(DurableFile.list(Path.of("/etc/pgbackrest/conf.d")));
        files.addAll(List.of(Path.of("/etc/pgbackrest.conf"), Path.of("/etc/pgbackrest/pgbackrest.conf")));
        final String script = "s,^(\\s*pg1-path\\s*=\\s*)"
                + from.defaultData().toString().replace(".", "\\.") + "/?\\s*$,\\1" + to.defaultData() + ",";
        for (Path file : files) {
            if (!Files.isRegularFile(file)
                    || !Files.isReadable(file)
                    || renamed(read(file)).equals(read(file))) {
                continue;
            }
            if (!Files.isSymbolicLink(file) && !read(file).matches("(?s).*\\n\\s*pg1-host.*")) {
                final Account.Privileged<Programs.Result> edit = () -> Programs.run("sed", "-Ei", script, file);
                if ((Machine.isBelowRoot(file) ? Account.asRoot(edit) : edit.run()).succeeded()) {
                    DurableFile.sync(file);
                    DurableFile.sync(file.getParent());
                }
            }
            if (!renamed(read(file)).equals(read(file))) {
                Output.warn(file + " still names a directory of " + from + "; correct it");
            }
        }
    }
}
