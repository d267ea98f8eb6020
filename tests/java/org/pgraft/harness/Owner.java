package org.pgraft.harness;

import java.time.Instant;
import java.util.Optional;

/**
 * Identifies the process that created servers, directories or containers, by its PID and start time. Objects of a
 * process that no longer exist were left behind by a crash and can be removed. Objects of concurrent test runs must not
 * be touched.
 */
public final class Owner {
    private Owner() {}

    /** Identifier of this process: digits, a hyphen, digits. */
    public static String self() {
        ProcessHandle self = ProcessHandle.current();
        return self.pid() + "-" + started(self);
    }

    /** Whether the process still runs on this machine. Returns true for unknown formats. */
    static boolean alive(String name) {
        if (!name.matches("\\d{1,10}-\\d{1,12}")) {
            return true;
        }
        String[] parts = name.split("-");
        Optional<ProcessHandle> process = ProcessHandle.of(Long.parseLong(parts[0]));
        // the start time is computed from the time since boot, so two readings can differ slightly
        return process.isPresent() && Math.abs(started(process.get()) - Long.parseLong(parts[1])) <= 2;
    }

    private static long started(ProcessHandle process) {
        return process.info().startInstant().map(Instant::getEpochSecond).orElse(0L);
    }
}
