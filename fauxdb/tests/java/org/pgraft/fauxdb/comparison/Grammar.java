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
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.bson.BsonDocument;

/**
 * Generates random texts from a file in tests/grammars.
 *
 * <p>A line that is not indented is the name of a rule. The indented lines after it are its alternatives; {@code " | "}
 * also separates them. {@code 3* } before an alternative makes it three times as frequent. {@code <name>} stands for a
 * rule, and {@code <0..9>} for a number. Beyond some depth, only the first alternative is used, so it must not recurse.
 */
final class Grammar {
    private static final Pattern REFERENCE = Pattern.compile("<(?:([a-z_]+)|(\\d+)\\.\\.(\\d+))>");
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

    List<String> alternatives(String rule) {
        return Objects.requireNonNull(rules.get(rule), rule);
    }

    private String expand(String rule, int depth) {
        List<String> alternatives = alternatives(rule);
        return REFERENCE
                .matcher(alternatives.get(depth > MAX_DEPTH ? 0 : random.nextInt(alternatives.size())))
                .replaceAll(found -> found.group(1) != null
                        ? Matcher.quoteReplacement(expand(found.group(1), depth + 1))
                        : "" + random.nextInt(Integer.parseInt(found.group(2)), Integer.parseInt(found.group(3)) + 1));
    }
}
