package org.pgraft.worker;

import java.util.Arrays;
import java.util.stream.Collectors;
import org.slf4j.Logger;

/** Logs at {@code debug} what the threads of a hanging engine do, so that the cause can be found after its restart. */
final class ThreadStacks {
    private static final int FRAMES_MAX = 16;

    private ThreadStacks() {}

    /** Logs the stack of each thread that runs code of pgraft or of the Ratis server. */
    static void log(Logger log) {
        if (!log.isDebugEnabled()) {
            return;
        }
        Thread.getAllStackTraces().forEach((thread, stack) -> {
            if (Arrays.stream(stack).anyMatch(ThreadStacks::isEngine)) {
                log.debug("thread {} ({}): {}", thread.getName(), thread.getState(), text(stack));
            }
        });
    }

    private static boolean isEngine(StackTraceElement frame) {
        return frame.getClassName().startsWith("org.pgraft.")
                || frame.getClassName().startsWith("org.apache.ratis.server.");
    }

    private static String text(StackTraceElement[] stack) {
        return Arrays.stream(stack)
                .limit(FRAMES_MAX)
                .map(StackTraceElement::toString)
                .collect(Collectors.joining(" < "));
    }
}
