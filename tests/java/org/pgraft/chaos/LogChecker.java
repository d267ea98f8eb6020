package org.pgraft.chaos;

import java.util.List;
import java.util.regex.Pattern;

/** Checks a server log for failed assertions, panics and crashes that no fault explains. */
public final class LogChecker {
    /** PostgreSQL stops if it cannot write WAL to a full disk. */
    private static final Pattern ALWAYS = Pattern.compile("TRAP:|PANIC:(?!.*No space left on device)");

    private static final Pattern CRASH = Pattern.compile("was terminated by signal (4|6|7|8|11)\\b");

    private LogChecker() {}

    /** @param crashes whether the fault crashes processes itself */
    public static List<Violation> check(String node, String log, boolean crashes) {
        return log.lines()
                .filter(line -> ALWAYS.matcher(line).find()
                        || !crashes && CRASH.matcher(line).find())
                .map(line -> new Violation("server log", node + ": " + line))
                .toList();
    }
}
