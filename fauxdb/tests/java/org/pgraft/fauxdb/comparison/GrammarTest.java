package org.pgraft.fauxdb.comparison;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;

/** {@link DifferentialTest} covers what the compatibility page promises, and excuses only what it names. */
final class GrammarTest {
    /** They are random, read the clock, write elsewhere, or need a special index or server. Other tests have them. */
    private static final Set<String> ELSEWHERE =
            Set.of(("$rand $currentDate $out $merge $text $meta $near $nearSphere $geoWithin $geoIntersects $geoNear"
                            + " $documents $collStats $indexStats $currentOp $changeStream $natural $clusterTime")
                    .split(" "));

    private static String page() throws IOException {
        return Files.readString(Path.of("docs/compatibility.md"));
    }

    @Test
    void when_an_operator_is_supported_then_the_grammar_has_it() throws IOException {
        String grammar = Grammar.read("commands.txt");
        assertEquals(
                List.of(),
                page().lines()
                        .filter(line -> !line.contains("| Missing"))
                        .flatMap(line ->
                                Pattern.compile("`(\\$\\w+)`").matcher(line).results())
                        .map(found -> found.group(1))
                        .filter(name -> !ELSEWHERE.contains(name))
                        .filter(name -> !Pattern.compile("\\" + name + "\\b")
                                .matcher(grammar)
                                .find())
                        .toList());
    }

    @Test
    void when_a_difference_is_excused_then_the_page_names_it() throws IOException {
        String page = page();
        assertEquals(
                List.of(),
                KnownDifferences.ALL.stream()
                        .map(KnownDifferences.Difference::words)
                        .filter(words -> !page.contains(words))
                        .toList());
    }

    @Test
    void when_an_example_is_shrunk_then_only_the_cause_remains() {
        BsonDocument example = BsonDocument.parse("{a: 1, b: {$add: [2, {$abs: ['bad', 3]}]}, c: [4]}");
        assertEquals(
                BsonDocument.parse("{b: 'bad'}"),
                Shrinker.shrink(example, smaller -> smaller.toJson().contains("bad")));
    }
}
