package org.pgraft.docs;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A command in a terminal block and its output:
 *
 * <pre>
 * postgres@db1:~$ psql -c 'SELECT 1 AS one'
 *  one
 * -----
 *    1
 * (1 row)
 * </pre>
 *
 * <p>The prompt contains user, machine and directory; "$ " alone stands for the default prompt of the block. Lines that
 * start with "&gt; " continue the command. A block of the language "sh" has no prompts: it is one command without
 * output.
 *
 * <p>The actual output must match the page, except for the width of spaces and rules. "…" stands for any text in a
 * line, or for any lines if it is the only text of a line. Notes of the block:
 *
 * <ul>
 *   <li>{@code varies: 1204; 2.42}: the numbers in these texts can differ. Numbers in names such as n3 can differ only
 *       if the name is the whole text.
 *   <li>{@code until}: repeats the commands until their output matches.
 *   <li>{@code also on: db2 db3}: also runs the block on these machines.
 * </ul>
 *
 * @param user user that runs the command
 * @param machine name of the machine
 * @param directory working directory
 * @param command the command
 * @param shown expected output
 * @param first index of the first output line in the block
 */
record Transcript(String user, String machine, String directory, String command, List<String> shown, int first) {
    private static final Pattern PROMPT = Pattern.compile("(?:([a-z]+@[a-z0-9]+:\\S+)[#$]|\\$) (.*)");

    /** User, machine and directory of a command. */
    record Prompt(String user, String machine, String directory) {
        /** Parses a prompt such as {@code root@db1:/srv}. */
        static Prompt read(String text) {
            String[] parts = text.split("[@:]", 3);
            return new Prompt(parts[0], parts[1], parts[2]);
        }

        Transcript types(String command, List<String> shown, int first) {
            return new Transcript(user, machine, directory, command, List.copyOf(shown), first);
        }
    }

    /** Whether a line starts with a prompt. */
    static boolean isTyped(String line) {
        return PROMPT.matcher(line).matches();
    }

    /**
     * The commands of a block.
     *
     * @param defaultPrompt prompt for lines without a full one
     */
    static List<Transcript> of(Document.Block block, Prompt defaultPrompt) {
        List<Transcript> steps = new ArrayList<>();
        List<String> lines = block.lines();
        if (block.language().equals("sh")) {
            return List.of(defaultPrompt.types(block.text(), List.of(), lines.size()));
        }
        int i = 0;
        while (i < lines.size()) {
            Matcher prompt = PROMPT.matcher(lines.get(i));
            if (!prompt.matches()) {
                throw new IllegalStateException(
                        block.where() + ": a terminal block must start with a prompt, not with: " + lines.get(i));
            }
            StringBuilder command = new StringBuilder(prompt.group(2));
            i++;
            while (i < lines.size() && lines.get(i).matches(">( .*)?")) {
                command.append('\n').append(lines.get(i).replaceFirst("> ?", ""));
                i++;
            }
            int first = i;
            while (i < lines.size() && !PROMPT.matcher(lines.get(i)).matches()) {
                i++;
            }
            Prompt typing = prompt.group(1) == null ? defaultPrompt : Prompt.read(prompt.group(1));
            steps.add(typing.types(command.toString(), lines.subList(first, i), first));
        }
        return steps;
    }

    /** The same command on another machine. */
    Transcript on(String other) {
        return new Transcript(user, other, directory, command, shown, first);
    }

    /** Another command at the same prompt. */
    Transcript typing(String other) {
        return new Transcript(user, machine, directory, other, shown, first);
    }

    /** Whether the output matches the expected output. */
    boolean matches(String output, List<String> varying) {
        StringBuilder pattern = new StringBuilder();
        for (String line : withoutEnd(shown)) {
            pattern.append(line.equals("…") ? "(?:.*\n)*" : line(line, varying) + "\n");
        }
        StringBuilder text = new StringBuilder();
        for (String line : withoutEnd(output.lines().toList())) {
            text.append(line).append('\n');
        }
        return Pattern.matches(pattern.toString(), text.toString());
    }

    /** Normalized lines without trailing empty lines. */
    private static List<String> withoutEnd(List<String> lines) {
        List<String> normal =
                new ArrayList<>(lines.stream().map(Transcript::normal).toList());
        while (!normal.isEmpty() && normal.getLast().isEmpty()) {
            normal.removeLast();
        }
        return normal;
    }

    /** Converts a line to a pattern. In varying texts, only numbers can differ. */
    private static String line(String line, List<String> varying) {
        for (String text : varying) {
            Matcher found = Pattern.compile("(?<![0-9])" + Pattern.quote(normal(text)) + "(?![0-9])")
                    .matcher(line);
            if (found.find()) {
                return line(line.substring(0, found.start()), varying)
                        + form(found.group())
                        + line(line.substring(found.end()), varying);
            }
        }
        List<String> parts = new ArrayList<>();
        for (String part : line.split("…", -1)) {
            parts.add(part.isEmpty() ? "" : Pattern.quote(part));
        }
        return String.join(".*", parts);
    }

    private static String form(String text) {
        if (text.matches("[0-9a-f]{16,}")) {
            return "[0-9a-f]{" + text.length() + "}";
        }
        if (text.matches("[a-z]+[0-9]+")) {
            return text.replaceAll("[0-9]+", "[0-9]+");
        }
        StringBuilder form = new StringBuilder();
        Matcher part = Pattern.compile("[0-9]+|[A-Za-z]\\w*|\\W+|_").matcher(text);
        while (part.find()) {
            form.append(Character.isDigit(part.group().charAt(0)) ? "[0-9]+" : Pattern.quote(part.group()));
        }
        return form.toString();
    }

    private static String normal(String line) {
        return line.strip().replaceAll("-{2,}", "--").replaceAll("\\s+", " ");
    }
}
