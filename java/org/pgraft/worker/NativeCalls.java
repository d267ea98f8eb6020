package org.pgraft.worker;

import com.sun.jna.Native;
import com.sun.jna.NativeLibrary;

/**
 * Calls functions of pgraft's C library (see {@code native/shmem}). PostgreSQL has loaded the library into this
 * process; JNA finds the functions by name.
 */
final class NativeCalls implements ServerCalls {
    static {
        Native.register(NativeCalls.class, NativeLibrary.getProcess());
    }

    private static native void pgraft_wake_worker();

    private static native void pgraft_set_latch_of(int procno);

    private static native void pgraft_log_put(int level, byte[] text, int length);

    private static native void pgraft_event_put(int kind, byte[] text, int length);

    private static native long pgraft_boottime();

    @Override
    public void wakeWorker() {
        pgraft_wake_worker();
    }

    @Override
    public void wakeSession(int procno) {
        pgraft_set_latch_of(procno);
    }

    @Override
    public void log(int level, byte[] utf8) {
        pgraft_log_put(level, utf8, utf8.length);
    }

    @Override
    public void event(int kind, byte[] utf8) {
        pgraft_event_put(kind, utf8, utf8.length);
    }

    @Override
    public long boottimeNanos() {
        return pgraft_boottime();
    }
}
