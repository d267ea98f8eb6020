package org.pgraft.fauxdb.config;

import com.sun.jna.Native;
import com.sun.jna.NativeLibrary;
import com.sun.jna.NativeLong;
import com.sun.jna.Platform;
import com.sun.jna.Pointer;
import java.io.IOException;
import java.net.URL;
import java.sql.DriverManager;
import java.util.Collections;
import org.slf4j.LoggerFactory;

/** Gives up root. The script bin/fauxdb cannot do that, because the files of a command can be private to root. */
public final class Root {
    private static final int PR_SET_DUMPABLE = 4;
    private static final int TIOCNOTTY = 0x5422;

    private final NativeLibrary libc = NativeLibrary.getInstance(Platform.C_LIBRARY_NAME);

    private Root() {}

    /** If root has run bin/fauxdb, all threads continue as the user that the script has chosen, for good. */
    public static void giveUp() throws IOException {
        String user = System.getProperty("fauxdb.user");
        if (user != null) {
            openJars();
            try {
                new Root().become(user);
            } catch (LinkageError e) {
                throw new IOException("could not give up root: " + e + "; run this command as another user", e);
            }
        }
    }

    /** Java keeps the jars open for classes and resources. Only a search for services opens them again. */
    private static void openJars() throws IOException {
        for (URL manifest : Collections.list(ClassLoader.getSystemResources("META-INF/MANIFEST.MF"))) {
            manifest.openStream().close();
        }
        LoggerFactory.getILoggerFactory();
        DriverManager.getDrivers();
    }

    private void become(String user) throws IOException {
        Pointer entry = libc.getFunction("getpwnam").invokePointer(new Object[] {user});
        long ids = 2L * Native.POINTER_SIZE;
        if (entry == null || !leaveTerminal() || !setIds(user, entry.getInt(ids), entry.getInt(ids + Integer.BYTES))) {
            throw new IOException("could not give up root for the user " + user + "; run this command as another user");
        }
    }

    private boolean setIds(String user, int uid, int gid) {
        return call("initgroups", user, gid) == 0
                && call("setresgid", gid, gid, gid) == 0
                && call("setresuid", uid, uid, uid) == 0
                // A service manager can let a process keep its capabilities.
                && call("setresuid", 0, 0, 0) != 0
                // Other processes of this user must not reach the memory, the environment and the open files.
                && call("prctl", PR_SET_DUMPABLE, new NativeLong(0)) == 0;
    }

    /** A process can type into its controlling terminal. If it leads the session, no shell of root reads that. */
    private boolean leaveTerminal() {
        int terminal = call("getsid", 0) == call("getpid") ? -1 : call("open", "/dev/tty", 0);
        return terminal < 0
                || (call("ioctl", terminal, new NativeLong(TIOCNOTTY)) == 0 && call("close", terminal) == 0);
    }

    private int call(String function, Object... arguments) {
        return libc.getFunction(function).invokeInt(arguments);
    }
}
