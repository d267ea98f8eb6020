package org.pgraft.docs;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A block with SQL statements for one psql session and their output:
 *
 * <pre>
 * =# SELECT 1 AS one,
 *           2 AS two;
 *  one | two
 * -----+-----
 *    1 |   2
 * </pre>
 *
 * <p>A statement ends with a semicolon and can have several lines. Output is compared only if the page shows output,
 * and the row count only if the page shows it. Errors must always be shown. A block of the language "sql" has neither
 * prompts nor output.
 */
final class SqlSession {
    private static final Pattern PROMPT = Pattern.compile("\\w*=[#>] (.*)");
    private static final Pattern FOOTER = Pattern.compile("(?m)^\\(\\d+ rows?\\)\n{0,2}");
    private static final Pattern ERROR = Pattern.compile("(?m)^(?:ERROR|FATAL|PANIC|psql): .*");

    /** Separates the outputs of two statements. */
    private static final String END = "---- end of statement ----";

    private SqlSession() {}

    static boolean isOne(Document.Block block) {
        return block.language().equals("psql") || block.language().equals("sql");
    }

    /** Whether a line starts with a psql prompt. */
    static boolean isTyped(String line) {
        return PROMPT.matcher(line).matches();
    }

    /** The statements of a block, without prompts. */
    static List<Transcript> of(Document.Block block, Transcript.Prompt defaultPrompt) {
        boolean prompts = block.language().equals("psql");
        List<Transcript> steps = new ArrayList<>();
        List<String> lines = block.lines();
        int i = 0;
        while (i < lines.size()) {
            Matcher prompt = PROMPT.matcher(lines.get(i));
            if (prompts && !prompt.matches()) {
                throw new IllegalStateException(
                        block.where() + ": a psql session must start with a prompt, not with: " + lines.get(i));
            }
            StringBuilder statement = new StringBuilder(prompts ? prompt.group(1) : lines.get(i));
            i++;
            while (i < lines.size() && !isComplete(statement.toString())) {
                statement.append('\n').append(lines.get(i));
                i++;
            }
            int first = i;
            while (prompts && i < lines.size() && !isTyped(lines.get(i))) {
                i++;
            }
            if (!statement.toString().replaceAll("--.*", "").isBlank()) {
                steps.add(defaultPrompt.types(statement.toString(), lines.subList(first, i), first));
            }
        }
        return steps;
    }

    private static boolean isComplete(String text) {
        String statement = text.replaceAll("--.*", "").strip();
        return statement.endsWith(";")
                || statement.startsWith("\\")
                || statement.matches("(?s).*\\\\g[a-z]*(?: \\w+)?");
    }

    /** Shell command that runs all statements in psql. Continues after errors. */
    static String command(String psql, List<Transcript> steps) {
        StringBuilder script = new StringBuilder();
        for (Transcript step : steps) {
            script.append(step.command()).append("\n\\warn '").append(END).append("'\n");
        }
        // Line buffering keeps errors and results in order.
        return "stdbuf -oL " + psql + " -X 2>&1 <<'END-OF-SQL'\n" + script + "END-OF-SQL\n";
    }

    /** Splits the output by statement, and removes the parts that are not compared. */
    static List<String> outputs(List<Transcript> steps, String text) {
        List<String> parts = List.of(text.split(Pattern.quote(END) + "\n", -1));
        List<String> outputs = new ArrayList<>();
        for (int i = 0; i < steps.size(); i++) {
            String shown = String.join("\n", steps.get(i).shown());
            String output = i < parts.size() ? parts.get(i) : "";
            if (shown.isBlank()) {
                outputs.add(ERROR.matcher(output).find() ? output : "");
            } else {
                outputs.add(
                        FOOTER.matcher(shown).find()
                                ? output
                                : FOOTER.matcher(output).replaceAll(""));
            }
        }
        return outputs;
    }
}
