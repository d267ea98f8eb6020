package org.pgraft.tool.machine;

import com.sun.jna.Native;
import com.sun.jna.NativeLong;
import com.sun.jna.Pointer;
import java.io.IOException;

/** The functions of the C library for users, processes and terminals; see their man pages. */
final class Libc {
    static {
        Native.register(Libc.class, "c");
    }

    private Libc() {}

    /** Returns the result of a function, unless it reports an error. */
    static int checked(int result, String purpose) throws IOException {
        if (result < 0) {
            throw new IOException("could not " + purpose + ": error " + Native.getLastError());
        }
        return result;
    }

    static native int geteuid();

    static native int getpwnam_r(String name, Pointer entry, Pointer texts, NativeLong size, Pointer result);

    static native int getpwuid_r(int uid, Pointer entry, Pointer texts, NativeLong size, Pointer result);

    static native int getgrouplist(String name, int gid, int[] groups, int[] count);

    static native int initgroups(String name, int gid);

    static native int setresuid(int real, int effective, int saved);

    static native int setresgid(int real, int effective, int saved);

    static native int chdir(String directory);

    static native int execvpe(String program, Pointer arguments, Pointer environment);

    static native int setenv(String name, String value, int overwrite);

    static native int unsetenv(String name);

    static native int setfsuid(int uid);

    static native int setfsgid(int gid);

    static native int prctl(int option, NativeLong value);

    static native int memfd_create(String name, int flags);

    static native int open(String file, int flags);

    static native int close(int descriptor);

    static native int fcntl(int descriptor, int command, int value);

    static native int ioctl(int descriptor, NativeLong request, byte[] value);

    static native NativeLong read(int descriptor, byte[] bytes, NativeLong count);

    static native NativeLong write(int descriptor, byte[] bytes, NativeLong count);

    static native int getsid(int process);

    static native int getpgrp();

    static native int isatty(int descriptor);

    static native int tcgetpgrp(int descriptor);

    static native int tcgetattr(int descriptor, byte[] mode);

    static native int tcsetattr(int descriptor, int when, byte[] mode);

    static native void cfmakeraw(byte[] mode);

    static native int unlockpt(int descriptor);

    static native String ptsname(int descriptor);
}
