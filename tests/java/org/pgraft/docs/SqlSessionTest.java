package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Tests the parser of SQL blocks and the comparison of output. */
final class SqlSessionTest {
    private static List<Transcript> read(String language, String text) {
        return SqlSession.of(
                new Document.Block(
                        "page.md", 1, language, List.of(), text.lines().toList()),
                Transcript.Prompt.read("app@web:/srv"));
    }

    private static boolean same(String shown, String output) {
        List<Transcript> steps = read("psql", shown);
        return steps.get(0).matches(SqlSession.outputs(steps, output).get(0), List.of());
    }

    @Test
    void when_a_statement_has_several_lines_then_it_ends_at_the_semicolon() {
        List<Transcript> steps = read("psql", """
            =# SELECT 1, -- one;
                      2;  -- two
             1 | 2
            =# \\x
            =# SELECT 3 AS three \\gset
            => SELECT :three;
            """);
        assertEquals(
                List.of("SELECT 1, -- one;\n          2;  -- two", "\\x", "SELECT 3 AS three \\gset", "SELECT :three;"),
                steps.stream().map(Transcript::command).toList());
        assertEquals(List.of(" 1 | 2"), steps.get(0).shown());
        assertEquals(2, steps.get(0).first());
        assertThrows(IllegalStateException.class, () -> read("psql", "SELECT 1;\n"));
    }

    @Test
    void when_sql_has_no_prompts_then_it_has_no_output() {
        List<Transcript> steps = read("sql", """
            -- why
            SELECT 1;   -- one
            SELECT 2,
                   3;

            """);
        assertEquals(
                "SELECT 1;   -- one|SELECT 2,\n       3;",
                steps.stream()
                        .map(Transcript::command)
                        .map(String::strip)
                        .map(text -> text.replaceFirst("^-- why\n", ""))
                        .collect(Collectors.joining("|")));
        assertTrue(steps.stream().allMatch(step -> step.shown().isEmpty()));
    }

    @Test
    void when_the_output_differs_then_it_does_not_match() {
        assertTrue(same("=# SELECT 1;\n 1\n---\n t\n", " 1\n---\n t\n(1 row)\n\n"), "the row count is optional");
        assertFalse(same("=# SELECT 1;\n 1\n---\n t\n(1 row)\n", " 1\n---\n t\n"), "a shown row count must match");
        assertFalse(same("=# SELECT 1;\n 1\n---\n t\n", " 1\n---\n f\n(1 row)\n\n"));
        assertTrue(same("=# SELECT 1;\n", " 1\n---\n f\n(1 row)\n\n"), "output is not compared if the page shows none");
        assertFalse(same("=# SELECT 1;\n", "ERROR:  no\n"), "unexpected error");
        assertTrue(same("=# SELECT 1;\nERROR:  no\n", "ERROR:  no\n"));
        assertFalse(same("=# SELECT 1;\nERROR:  no\n", ""), "missing error");
    }
}
