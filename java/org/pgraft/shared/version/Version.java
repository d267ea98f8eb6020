package org.pgraft.shared.version;

import java.io.IOException;

/**
 * A version of pgraft without its patch number, such as 1.0. All releases of a version have the same log entries, files
 * and SQL objects. The cluster has a version, too, as in etcd: members write only what that version understands.
 * docs/developers/architecture/node.md has the rules. Immutable.
 *
 * @param number 100 times the major number, plus the minor number; log entries and the store contain this form
 */
public record Version(int number) {
    private static final int MINORS = 100;

    /** The first version. An empty store has it. */
    public static final Version V1_0 = new Version(100);

    /** The version of this build, as in the file {@code VERSION}. */
    public static final Version CURRENT = V1_0;

    /**
     * Parses the result of {@link #toString}.
     *
     * @throws IllegalArgumentException if the text is no version
     */
    public static Version parse(String text) {
        if (!text.matches("[1-9][0-9]{0,3}\\.(0|[1-9][0-9]?)")) {
            throw new IllegalArgumentException("invalid version \"" + text + "\"");
        }
        final int dot = text.indexOf('.');
        return new Version(
                Integer.parseInt(text.substring(0, dot)) * MINORS + Integer.parseInt(text.substring(dot + 1)));
    }

    /**
     * Checks the version that a file names, before anything else is read.
     *
     * @param what the file, as the subject of a sentence
     * @throws IOException if the text is no version; a {@link LaterVersionException} if this build is older
     */
    public static void require(String text, String what) throws IOException {
        try {
            parse(text).requireKnown(what);
        } catch (IllegalArgumentException e) {
            throw new IOException(what + " has an " + e.getMessage(), e);
        }
    }

    public boolean isAfter(Version other) {
        return number > other.number;
    }

    /**
     * Checks that this build understands data of this version.
     *
     * @param what the data, as the subject of a sentence
     * @return this version
     */
    public Version requireKnown(String what) throws LaterVersionException {
        if (isAfter(CURRENT)) {
            throw new LaterVersionException(what + " needs pgraft " + this);
        }
        return this;
    }

    @Override
    public String toString() {
        return number / MINORS + "." + number % MINORS;
    }
}
