package org.pgraft.tool.machine;

import com.sun.jna.Native;
import com.sun.jna.Pointer;

/** The functions of the C library for users and processes; see their man pages. */
final class Libc {
    static {
        Native.register(Libc.class, "c");
    }

    private Libc() {}

    static native int geteuid();

    static native Pointer getpwnam(String name);

    static native Pointer getpwuid(int uid);

    static native int initgroups(String name, int gid);

    static native int setresuid(int real, int effective, int saved);

    static native int setresgid(int real, int effective, int saved);

    static native int chdir(String directory);

    static native int execvp(String program, Pointer arguments);

    static native int setenv(String name, String value, int overwrite);
}
