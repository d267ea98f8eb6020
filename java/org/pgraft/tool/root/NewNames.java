package org.pgraft.tool.root;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.DebianCluster;
import org.pgraft.tool.machine.PathTrust;
import org.pgraft.tool.machine.Programs;

/**
 * Replaces the name of a server in Debian's layout. Root and the user of the server each do this in their own files.
 *
 * @param movesData whether the data directory moves, with the directories of pgraft next to it
 */
public record NewNames(DebianCluster from, DebianCluster to, boolean movesData) {
    private static final List<String> DIRECTORIES = List.of("", ".pgraft", ".credentials");
    private static final String END_OF_NAME = "(?![\\w.-])";

    /** The directories that move, in their order, with their new paths. */
    public Map<Path, Path> moves() {
        final Map<Path, Path> moves = new LinkedHashMap<>();
        if (movesData) {
            DIRECTORIES.forEach(
                    suffix -> moves.put(Path.of(from.defaultData() + suffix), Path.of(to.defaultData() + suffix)));
        }
        moves.put(from.config(), to.config());
        return moves;
    }

    /** Returns a configuration with the new names. */
    public String renamed(String text) {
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

    /** A copy to another file system would not be atomic. */
    public static void move(Path old, Path next) throws IOException {
        if (Files.exists(old, LinkOption.NOFOLLOW_LINKS)) {
            PathTrust.createDirectories(next.getParent());
            Files.move(old, next, StandardCopyOption.ATOMIC_MOVE);
            DurableFile.sync(next.getParent());
            DurableFile.sync(old.getParent());
        }
    }

    public static String read(Path file) throws IOException {
        return Files.readString(file, StandardCharsets.ISO_8859_1);
    }

    public void rewrite(Path file) throws IOException {
        final String text = read(file);
        if (!renamed(text).equals(text)) {
            DurableFile.replace(
                    file.toRealPath(),
                    renamed(text).getBytes(StandardCharsets.ISO_8859_1),
                    PosixFilePermissions.toString(Files.getPosixFilePermissions(file)));
        }
    }

    /** Whether a file contains an old name. */
    public boolean changes(Path file) throws IOException {
        final String text = read(file);
        return !renamed(text).equals(text);
    }

    public static List<Path> pgBackRestFiles() throws IOException {
        final List<Path> files = new ArrayList<>(DurableFile.list(Path.of("/etc/pgbackrest/conf.d")));
        files.addAll(List.of(Path.of("/etc/pgbackrest.conf"), Path.of("/etc/pgbackrest/pgbackrest.conf")));
        return files;
    }

    /** sed keeps the owner of the file. The caller checks the result with {@link #changes}. */
    public void rewritePgBackRest(Path file) throws IOException, InterruptedException {
        final String script = "s,^(\\s*pg1-path\\s*=\\s*)"
                + from.defaultData().toString().replace(".", "\\.") + "/?\\s*$,\\1" + to.defaultData() + ",";
        if (Programs.run("sed", "--sandbox", "-Ei", script, file).succeeded()) {
            DurableFile.sync(file);
            DurableFile.sync(file.getParent());
        }
    }
}
