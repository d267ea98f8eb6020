package org.pgraft.tool.machine;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntPredicate;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.tool.cli.ToolException;

/**
 * Finds out who can change the file to which a path leads. The path is examined from the top down, with its links. So
 * if a user can change no part, the result stays true, whatever that user does meanwhile.
 */
public final class PathTrust {
    private static final int LINKS_MAX = 40;
    private static final int GROUP_WRITES = 0x10;
    private static final int ALL_WRITE = 0x2;
    private static final int STICKY = 0x200;

    private final List<Part> parts = new ArrayList<>();
    private boolean exists = true;
    private int links;

    private record Part(Path path, int uid, int gid, int mode) {}

    private PathTrust() {}

    public static PathTrust of(Path path) throws IOException {
        final PathTrust trust = new PathTrust();
        trust.follow(Path.of("/"), Path.of("/." + path.toAbsolutePath()));
        return trust;
    }

    private Path follow(Path directory, Path path) throws IOException {
        Path reached = path.isAbsolute() ? path.getRoot() : directory;
        for (Path name : path) {
            final Path next = reached.resolve(name).normalize();
            exists = exists && Files.exists(next, LinkOption.NOFOLLOW_LINKS);
            if (!exists) {
                break;
            }
            final Map<String, Object> found =
                    Files.readAttributes(next, "unix:uid,gid,mode,isSymbolicLink", LinkOption.NOFOLLOW_LINKS);
            final boolean link = (Boolean) found.get("isSymbolicLink");
            parts.add(new Part(
                    next,
                    (Integer) found.get("uid"),
                    (Integer) found.get("gid"),
                    link ? 0 : (Integer) found.get("mode")));
            if (link && ++links > LINKS_MAX) {
                throw new IOException("too many links in " + next);
            }
            reached = link ? follow(reached, Path.of(".").resolve(Files.readSymbolicLink(next))) : next;
        }
        return reached;
    }

    private Part last() {
        return parts.getLast();
    }

    /** In a directory such as /tmp, a user can add a missing name, but not replace that of another user. */
    private Optional<Path> firstChangeable(IntPredicate user, IntPredicate group) {
        return parts.stream()
                .filter(part -> user.test(part.uid())
                        || (((part.mode() & STICKY) == 0 || (!exists && part.equals(last())))
                                && ((part.mode() & ALL_WRITE) != 0
                                        || ((part.mode() & GROUP_WRITES) != 0 && group.test(part.gid())))))
                .map(Part::path)
                .findFirst();
    }

    private Optional<Path> changeableByServers() {
        return Account.ofServers().flatMap(user -> firstChangeable(uid -> uid == user.uid(), user::isInGroup));
    }

    /** Whether only root can change the file; for a directory, also the names in it. */
    public boolean isOnlyForRoot() {
        return exists
                && (last().mode() & STICKY) == 0
                && firstChangeable(uid -> uid != 0, gid -> true).isEmpty();
    }

    /** Whether this process is root, and the user of the servers could redirect it. */
    public boolean endangersRoot() {
        return Account.isRoot() && changeableByServers().isPresent();
    }

    /** Fails if this path {@link #endangersRoot}. */
    public void requireSafe() {
        if (endangersRoot()) {
            throw ToolException.failed(
                    "the user " + Account.ofServers().orElseThrow().name() + " can change "
                            + changeableByServers().orElseThrow(),
                    "Choose another directory, or let only root write to this one.");
        }
    }

    /** The user as whom root may use a file. The user of the servers cannot make root choose another one. */
    public static Account userOf(Path file) throws IOException {
        final PathTrust trust = of(file);
        if (!trust.exists) {
            throw new NoSuchFileException(file.toString());
        }
        final Account owner = Account.withId(trust.last().uid());
        if (owner.uid() == 0) {
            throw ToolException.failed(file + " belongs to root", "Give it to the user of the server with chown.");
        }
        if (Account.ofServers().filter(user -> user.uid() != owner.uid()).isPresent()) {
            trust.requireSafe();
        }
        return owner;
    }

    /** Opens a file that the operator has named. A link of the user of the servers reveals no secret of root. */
    public static InputStream open(Path file) throws IOException {
        final PathTrust trust = of(file);
        try {
            // Without a filter, Java asks the file for its position, which fails for a pipe.
            return new DataInputStream(
                    trust.endangersRoot() ? Account.ofServers().orElseThrow().open(file) : Files.newInputStream(file));
        } catch (AccessDeniedException e) {
            trust.requireSafe();
            throw e;
        }
    }

    /** Reads a file that the operator has named; see {@link #open}. */
    public static byte[] read(Path file) throws IOException {
        try (InputStream in = open(file)) {
            return in.readAllBytes();
        }
    }

    /** Creates a missing directory and its parents, which all users can enter. Fails if that endangers root. */
    public static void createDirectories(Path directory) throws IOException {
        if (Files.exists(directory)) {
            of(directory).requireSafe();
            return;
        }
        createDirectories(directory.getParent());
        DurableFile.createDirectory(directory);
        Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
        DurableFile.sync(directory.getParent());
    }
}
