package org.pgraft.shared.os;

import java.io.IOException;
import java.io.Reader;
import java.util.stream.Stream;

/** The beginning and the end of a program's standard error, whose length users can choose. Not thread-safe. */
final class ErrorText {
    private static final int PART_CHARS = 4096;
    private static final int CHARS_MAX = 2 << 20;

    private final Reader reader;
    private final StringBuilder text = new StringBuilder();
    private int received;

    ErrorText(Reader reader) {
        this.reader = reader;
    }

    /** Reads what has arrived, without waiting. Fails if the program writes too much. */
    void receive() throws IOException {
        while (reader.ready()) {
            if (++received > CHARS_MAX) {
                throw new IOException("there are too many messages");
            }
            text.append((char) reader.read());
            if (text.length() == 3 * PART_CHARS) {
                text.delete(PART_CHARS, 2 * PART_CHARS);
            }
        }
    }

    Stream<String> lines() {
        return text.toString().lines();
    }
}
