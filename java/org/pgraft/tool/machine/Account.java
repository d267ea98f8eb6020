package org.pgraft.tool.machine;

import com.sun.jna.Native;
import com.sun.jna.Pointer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Optional;
import org.pgraft.tool.cli.ToolException;

/**
 * A user of the operating system. If root starts the tool, the tool {@link #become}s the user of the server. So links
 * and programs that this user can change never get the privileges of root, and peer authentication works.
 *
 * <p>A change of the user applies to all threads.
 */
public record Account(String name, int uid, int gid, String home) {

    private static final boolean STARTED_BY_ROOT = Libc.geteuid() == 0;

    /** Work that needs the privileges of root. */
    public interface Privileged<T> {
        T run() throws IOException, InterruptedException;
    }

    public static boolean startedByRoot() {
        return STARTED_BY_ROOT;
    }

    public static Account current() {
        return withId(Libc.geteuid());
    }

    public static Optional<Account> named(String name) {
        return Optional.ofNullable(Libc.getpwnam(name)).map(Account::read);
    }

    /** The owner of a file; for a link, that of the link itself. */
    public static Account ownerOf(Path file) throws IOException {
        return withId((Integer) Files.getAttribute(file, "unix:uid", LinkOption.NOFOLLOW_LINKS));
    }

    private static Account withId(int uid) {
        final Pointer entry = Libc.getpwuid(uid);
        return entry == null ? new Account(Integer.toString(uid), uid, uid, "/") : read(entry);
    }

    /** Reads a {@code struct passwd}. */
    private static Account read(Pointer entry) {
        final long ids = 2L * Native.POINTER_SIZE;
        return new Account(
                entry.getPointer(0).getString(0),
                entry.getInt(ids),
                entry.getInt(ids + Integer.BYTES),
                entry.getPointer(ids + 2 * Integer.BYTES + Native.POINTER_SIZE).getString(0));
    }

    /** Continues as this user. Only {@link #asRoot} gets the privileges back; programs that the tool starts cannot. */
    public void become() throws IOException {
        if (Libc.geteuid() == uid) {
            return;
        }
        if (!STARTED_BY_ROOT) {
            throw ToolException.usage(
                    "the server belongs to the user " + name, "Run this command as " + name + " or as root.");
        }
        // Opens all jars, which this user may be unable to read.
        Collections.list(ClassLoader.getSystemResources("META-INF/MANIFEST.MF"));
        if (Libc.setresuid(0, 0, 0) != 0
                || Libc.initgroups(name, gid) != 0
                || Libc.setresgid(gid, gid, gid) != 0
                || Libc.setresuid(uid, uid, 0) != 0) {
            throw new IOException("could not become the user " + name + ": error " + Native.getLastError());
        }
        // for libpq
        Libc.setenv("HOME", home, 1);
    }

    /** Works as root if root has started the tool, and otherwise as the present user. */
    public static <T> T asRoot(Privileged<T> work) throws IOException, InterruptedException {
        final Account before = current();
        if (STARTED_BY_ROOT) {
            withId(0).become();
        }
        try {
            return work.run();
        } finally {
            before.become();
        }
    }
}
