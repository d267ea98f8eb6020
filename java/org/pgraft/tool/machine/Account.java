package org.pgraft.tool.machine;

import com.sun.jna.Memory;
import com.sun.jna.Native;
import com.sun.jna.NativeLong;
import com.sun.jna.Pointer;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.Optional;
import org.pgraft.tool.cli.ToolException;

/**
 * A user of the operating system. If root starts the tool, the tool {@link #become}s the user of the server. So links
 * and programs that this user can change never get the privileges of root, and peer authentication works.
 *
 * <p>The change applies to all threads, and cannot be undone. Later steps that need root use {@link RootHelper}.
 */
public record Account(String name, int uid, int gid, String home) {

    private static final boolean STARTED_BY_ROOT = Libc.geteuid() == 0;

    private static final int PR_SET_DUMPABLE = 4;
    private static final int NOBODY = 65534;
    private static final int GROUPS_MAX = 65536;
    private static final int ENTRY_BYTES = 128;
    private static final int TEXT_BYTES = 1 << 20;

    /** Whether this process still has the privileges of root. */
    public static boolean isRoot() {
        return Libc.geteuid() == 0;
    }

    /** The usual user of servers. A sandbox creates the second one on a machine without the first. */
    public static Optional<Account> ofServers() {
        return named("postgres").or(() -> named("pgraft"));
    }

    static Account nobody() {
        return named("nobody").orElseGet(() -> withId(NOBODY));
    }

    public static boolean startedByRoot() {
        return STARTED_BY_ROOT;
    }

    public static Account current() {
        return withId(Libc.geteuid());
    }

    public static Optional<Account> named(String name) {
        return find((entry, texts, size, result) -> Libc.getpwnam_r(name, entry, texts, size, result));
    }

    /** The owner of a file; for a link, that of the link itself. */
    public static Account ownerOf(Path file) throws IOException {
        return withId((Integer) Files.getAttribute(file, "unix:uid", LinkOption.NOFOLLOW_LINKS));
    }

    static Account withId(int uid) {
        return find((entry, texts, size, result) -> Libc.getpwuid_r(uid, entry, texts, size, result))
                .orElseGet(() -> new Account(Integer.toString(uid), uid, uid, "/"));
    }

    private interface Lookup {
        int call(Pointer entry, Pointer texts, NativeLong size, Pointer result);
    }

    /** Uses separate buffers for each call, because getpwuid() and getpwnam() share theirs between threads. */
    private static Optional<Account> find(Lookup lookup) {
        try (Memory entry = new Memory(ENTRY_BYTES);
                Memory texts = new Memory(TEXT_BYTES);
                Memory result = new Memory(Native.POINTER_SIZE)) {
            result.clear();
            // Some sources of users report an unknown one as an error. Both leave the result empty.
            lookup.call(entry, texts, new NativeLong(TEXT_BYTES), result);
            return Optional.ofNullable(result.getPointer(0)).map(Account::read);
        }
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

    boolean isInGroup(int group) {
        final int[] groups = new int[GROUPS_MAX];
        final int count = Libc.getgrouplist(name, gid, groups, new int[] {groups.length});
        return count < 0 || Arrays.stream(groups, 0, count).anyMatch(each -> each == group);
    }

    /** Continues as this user, for good. */
    public void become() throws IOException {
        if (Libc.geteuid() == uid) {
            return;
        }
        if (!isRoot()) {
            throw ToolException.usage(
                    "the server belongs to the user " + name,
                    STARTED_BY_ROOT
                            ? "Select it with --pgdata, or a sandbox with --dir."
                            : "Run this command as " + name + " or as root.");
        }
        // Opens all jars, which this user may be unable to read.
        Collections.list(ClassLoader.getSystemResources("META-INF/MANIFEST.MF"));
        RootHelper.start(this);
        RootTerminal.detach();
        if (Libc.initgroups(name, gid) != 0
                || Libc.setresgid(gid, gid, gid) != 0
                || Libc.setresuid(uid, uid, uid) != 0
                // A service manager can let a process keep its capabilities.
                || Libc.setresuid(0, 0, 0) == 0) {
            throw ToolException.failed(
                    "could not give up root for the user " + name, "Run this command as another user than root.");
        }
        // Other processes of this user must not reach the memory, the environment and the open files.
        Libc.checked(Libc.prctl(PR_SET_DUMPABLE, new NativeLong(0)), "protect this process");
        // for libpq
        Libc.setenv("HOME", home, 1);
        // The service file of this user could make libpq load a library.
        Libc.setenv("PGSERVICEFILE", "/dev/null", 0);
    }

    /** Lets root open a file with only the permissions of this user. The process keeps the groups of this user. */
    InputStream open(Path file) throws IOException {
        Libc.checked(Libc.initgroups(name, gid), "use the groups of " + name);
        final int group = Libc.setfsgid(gid);
        Libc.setfsuid(uid);
        try {
            // The function reports no errors, but returns the previous value.
            if (Libc.setfsuid(uid) != uid) {
                throw new IOException("could not use the permissions of " + name);
            }
            return Files.newInputStream(file);
        } finally {
            Libc.setfsuid(0);
            Libc.setfsgid(group);
        }
    }
}
