package org.pgraft.pooler;

import java.time.Instant;
import java.time.temporal.ChronoUnit;

/** Reports the changes of one server or PgBouncer on the standard error output. Thread-safe. */
final class Log {
    private final String subject;
    private String last = "";

    Log(String subject) {
        this.subject = subject;
    }

    /** Writes a message, unless it is the same as the last one. */
    synchronized void change(String message) {
        if (!message.equals(last)) {
            last = message;
            System.err.println(Instant.now().truncatedTo(ChronoUnit.MILLIS) + " " + subject + ": "
                    + message.replaceAll("[\\s\\p{Cc}]+", " "));
        }
    }
}
