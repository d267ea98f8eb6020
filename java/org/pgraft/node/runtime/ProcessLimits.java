package org.pgraft.node.runtime;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recognizes errors caused by a resource limit of the process, and names the limit. The worker checks the limits before
 * it starts the engine ({@code native/worker/process_limits.c}); this class handles limits that are reached later.
 */
public final class ProcessLimits {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessLimits.class);

    private static final String UNLIMITED = "unlimited";

    private enum Limit {
        THREADS(
                List.of("unable to create native thread", "unable to create new native thread"),
                "Max processes",
                "could not create a thread",
                "The user that runs the server may have %s processes and threads (ulimit -u, in systemd LimitNPROC)."
                        + " The service or container may have a lower limit (in systemd TasksMax). pgraft needs 64"
                        + " threads. Raise the limit that was reached."),
        FILES(
                List.of("too many open files"),
                "Max open files",
                "the worker has too many open files",
                "The limit is %s (ulimit -n, in systemd LimitNOFILE). Raise it to at least 1024, and restart the"
                        + " server."),
        ADDRESS_SPACE(
                List.of("cannot allocate memory", "map failed"),
                "Max address space",
                "the operating system did not provide memory",
                "The limit for the address space of a process is %s (bytes; ulimit -v, in systemd LimitAS). pgraft"
                        + " needs four times pgraft.max_store_size plus 6 GB. If there is no limit, the machine or"
                        + " container is out of memory.");

        /** Messages of the operating system, of LMDB and of the JVM, in lower case. */
        private final List<String> causes;

        /** Name of the limit in {@code /proc/self/limits}. */
        private final String name;

        private final String message;
        private final String hint;

        Limit(List<String> causes, String name, String message, String hint) {
            this.causes = causes;
            this.name = name;
            this.message = message;
            this.hint = hint;
        }

        private boolean caused(Throwable thrown) {
            final String text = String.valueOf(thrown.getMessage()).toLowerCase(Locale.ROOT);
            return causes.stream().anyMatch(text::contains);
        }
    }

    private ProcessLimits() {}

    /** Returns an error that names the limit, if a limit caused the exception. */
    public static Optional<EngineException> of(Throwable thrown) {
        for (Throwable cause = thrown; cause != null; cause = cause.getCause()) {
            for (Limit limit : Limit.values()) {
                if (limit.caused(cause)) {
                    return Optional.of(new EngineException(
                            limit.message + ": " + cause.getMessage(),
                            String.format(limit.hint, softLimit(limit).orElse("unknown")),
                            thrown));
                }
            }
        }
        return Optional.empty();
    }

    /** The maximum number of open files; empty if it is unlimited or unknown. */
    public static Optional<Long> openFiles() {
        return softLimit(Limit.FILES).filter(value -> !value.equals(UNLIMITED)).map(Long::valueOf);
    }

    private static Optional<String> softLimit(Limit limit) {
        final Pattern line = Pattern.compile("^" + limit.name + " +(\\S+)");
        try (Stream<String> lines = Files.lines(Path.of("/proc/self/limits"))) {
            return lines.map(line::matcher)
                    .filter(Matcher::find)
                    .map(found -> found.group(1))
                    .findFirst();
        } catch (IOException e) {
            LOG.warn("could not read the limit \"{}\": {}", limit.name, e.toString());
            return Optional.empty();
        }
    }
}
