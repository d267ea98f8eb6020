package org.pgraft.tool.cli;

import java.io.Console;
import java.util.Optional;

/** Asks the user. */
public final class Terminal {
    private Terminal() {}

    /** Returns false if the answer is not yes. Without a terminal, it fails with a hint to {@code option}. */
    public static boolean confirm(String question, String option) {
        final String answer = console(option).readLine("%s [y/N] ", Output.printable(question));
        return answer != null && answer.strip().matches("(?i)y|yes");
    }

    /** Reads a line without showing it. Without a terminal, it fails with a hint to {@code option}. */
    public static String secret(String prompt, String option) {
        final char[] answer = console(option).readPassword("%s: ", prompt);
        return answer == null ? "" : new String(answer);
    }

    /** Whether there is a user to ask. */
    @SuppressWarnings("SystemConsoleNull") // since Java 25, there is again no console without a terminal
    public static boolean exists() {
        return System.console() != null;
    }

    private static Console console(String option) {
        return Optional.ofNullable(System.console())
                .orElseThrow(() -> ToolException.usage("there is no terminal to ask for input", "Use " + option + "."));
    }
}
