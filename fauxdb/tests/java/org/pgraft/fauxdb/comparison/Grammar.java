package org.pgraft.fauxdb.comparison;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.bson.BsonDocument;

/**
 * Generates random texts from a file in tests/grammars.
 *
 * <p>A line that is not indented is the name of a rule. The indented lines after it are its alternatives; {@code " | "}
 * also separates them. {@code 3* } before an alternative makes it three times as frequent. {@code <name>} stands for a
 * rule, {@code <0..9>} for a number, and {@code <name*2..9>} for so many texts of a rule with commas between them.
 * Beyond some depth, only the first alternative is used, so it must not recurse.
 */
final class Grammar {
    private static final Pattern REFERENCE = Pattern.compile("<(?=\\w)([a-z_]+)?\\*?(?:(\\d+)\\.\\.(\\d+))?>");
    private static final Pattern WEIGHT = Pattern.compile("(?:(\\d+)\\* )?(.*)");
    private static final int MAX_DEPTH = 8;

    private final Map<String, List<String>> rules = new HashMap<>();
    private final Random random;

    Grammar(String file, long seed) {
        random = new Random(seed);
        List<String> alternatives = null;
        for (String line : read(file).lines().toList()) {
            if (line.startsWith(" ")) {
                for (String alternative : line.strip().split(" \\| ", -1)) {
                    Matcher parts = WEIGHT.matcher(alternative);
                    parts.matches();
                    int weight = parts.group(1) == null ? 1 : Integer.parseInt(parts.group(1));
                    alternatives.addAll(Collections.nCopies(weight, parts.group(2)));
                }
            } else if (!line.isEmpty() && !line.startsWith("#")) {
                alternatives = rules.computeIfAbsent(line, name -> new ArrayList<>());
            }
        }
        rules.put("nothing", List.of(""));
    }

    static String read(String file) {
        try {
            return Files.readString(Path.of("tests/grammars", file));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    BsonDocument document(String rule) {
        return BsonDocument.parse(expand(rule, 0));
    }

    private String expand(String rule, int depth) {
        List<String> alternatives = Objects.requireNonNull(rules.get(rule), rule);
        return REFERENCE
                .matcher(alternatives.get(depth > MAX_DEPTH ? 0 : random.nextInt(alternatives.size())))
                .replaceAll(found -> Matcher.quoteReplacement(replace(found, depth)));
    }

    private String replace(MatchResult reference, int depth) {
        int number = reference.group(2) == null
                ? 1
                : random.nextInt(Integer.parseInt(reference.group(2)), Integer.parseInt(reference.group(3)) + 1);
        return reference.group(1) == null
                ? "" + number
                : Stream.generate(() -> expand(reference.group(1), depth + 1))
                        .limit(number)
                        .collect(Collectors.joining(", "));
    }
}
