package org.pgraft.worker;

import java.nio.charset.StandardCharsets;
import java.util.logging.Level;
import java.util.logging.LogManager;
import org.pgraft.node.settings.LogLevel;
import org.pgraft.worker.shmem.Headers.PgraftLogLevel;
import org.slf4j.bridge.SLF4JBridgeHandler;

/**
 * Filters and formats messages of the engine and its libraries for the server log. Messages of libraries must be one
 * level more severe than pgraft's own, because Ratis logs warnings whenever a member is down. Stack traces appear at
 * {@code debug} only.
 *
 * <p>A library may catch and log an error of the virtual machine and then no longer work. So such errors are also
 * passed to the handler for uncaught exceptions.
 *
 * <p>Thread-safe. The state is static, because SLF4J loads its provider by name. Nothing is logged before
 * {@link #open}.
 */
final class ServerLog {
    private static final String OWN = "org.pgraft.";

    /** Its callers log the same errors with more detail. */
    private static final String DUPLICATES = "org.apache.ratis.util.LifeCycle";

    private static final int CAUSES_MAX = 5;

    private static volatile ServerCalls server;
    private static volatile LogLevel threshold = LogLevel.WARNING;

    private ServerLog() {}

    /** Starts logging, including messages that libraries send to {@code java.util.logging}. */
    static void open(ServerCalls to, LogLevel level) {
        threshold = level;
        server = to;
        LogManager.getLogManager().getLogger("").setLevel(Level.WARNING);
        SLF4JBridgeHandler.removeHandlersForRootLogger();
        SLF4JBridgeHandler.install();
    }

    static void setThreshold(LogLevel level) {
        threshold = level;
    }

    /** Whether a message of this logger and level is logged. */
    static boolean isWanted(String logger, LogLevel level) {
        if (server == null) {
            return false;
        }
        if (logger.equals(DUPLICATES)) {
            return threshold == LogLevel.DEBUG;
        }
        final int handicap = logger.startsWith(OWN) ? 0 : 1;
        return level.ordinal() - handicap >= threshold.ordinal() || level == LogLevel.ERROR;
    }

    static void log(String logger, LogLevel level, String message, Throwable thrown) {
        final StringBuilder line = new StringBuilder();
        if (!logger.startsWith(OWN)) {
            line.append(logger, logger.lastIndexOf('.') + 1, logger.length()).append(": ");
        }
        line.append(message);
        appendCauses(line, thrown);
        server.log(PgraftLogLevel.code(level), line.toString().getBytes(StandardCharsets.UTF_8));
        if (level == LogLevel.ERROR && !logger.startsWith(OWN)) {
            passToHandler(thrown);
        }
    }

    /**
     * Passes on errors of the virtual machine, except OutOfMemoryError: the JVM handles a full heap itself, and Netty
     * throws the same error when it refuses a buffer.
     */
    private static void passToHandler(Throwable thrown) {
        final Thread.UncaughtExceptionHandler handler = Thread.getDefaultUncaughtExceptionHandler();
        if (thrown instanceof VirtualMachineError && !(thrown instanceof OutOfMemoryError) && handler != null) {
            handler.uncaughtException(Thread.currentThread(), thrown);
        }
    }

    private static void appendCauses(StringBuilder line, Throwable thrown) {
        int count = 0;
        for (Throwable cause = thrown; cause != null && count < CAUSES_MAX; cause = cause.getCause()) {
            line.append(count == 0 ? ": " : "; caused by ").append(cause);
            count++;
            if (threshold == LogLevel.DEBUG) {
                for (StackTraceElement frame : cause.getStackTrace()) {
                    line.append("\n\tat ").append(frame);
                }
            }
        }
    }
}
