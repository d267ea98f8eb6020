package org.pgraft.fauxdb.expression;

import de.bwaldvogel.mongo.bson.BsonRegularExpression;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;

/** A regular expression of a client. {@link Pcre2} evaluates it. Immutable. */
public final class Regex {
    private static final int MAX_LENGTH = 32_764;
    private static final long MAX_RESULT_BYTES = 64 << 20;
    private static final int MAX_PREFIXES = 12;

    /** An anchor, and characters that stand for themselves. The last one must not be optional. */
    private static final Pattern PLAIN_START = Pattern.compile(
            "(?:\\^|\\\\A)((?:[[\\p{L}\\d _/:@,=-]&&[\\x00-\\uffff]]|\\\\\\p{Punct}){0,200})(?![?*{]|\\\\[QE])");

    /** Expressions, updates and the pipelines of {@code $lookup} ask for their patterns again for each document. */
    private static final Map<List<String>, Regex> RECENT = new ConcurrentHashMap<>();

    private static final AtomicLong RECENT_BYTES = new AtomicLong();
    private static final long MAX_RECENT_BYTES = 4 << 20;

    private final BsonRegularExpression source;
    private final byte[] compiled;
    private final int flags;

    /** Fails if the pattern or the options are invalid. */
    public static Regex of(String text, String options) {
        Regex regex = RECENT.get(List.of(text, options));
        if (regex == null) {
            regex = new Regex(text, options);
            RECENT.put(List.of(text, options), regex);
            if (RECENT_BYTES.addAndGet(regex.compiled.length + 2L * (text.length() + options.length()))
                    > MAX_RECENT_BYTES) {
                RECENT_BYTES.set(0);
                RECENT.clear();
            }
        }
        return regex;
    }

    private Regex(String text, String options) {
        if (text.length() > MAX_LENGTH || text.indexOf(0) >= 0) {
            throw Code.BadValue.error("a regular expression can have " + MAX_LENGTH + " characters, but no NUL");
        }
        source = new BsonRegularExpression(text, options);
        flags = options.chars().map(Regex::flag).reduce(0, (all, one) -> all | one);
        compiled = Pcre2.compile(text.getBytes(StandardCharsets.UTF_8), flags);
    }

    private static int flag(int option) {
        return switch (option) {
            case 'i' -> Pcre2.CASELESS;
            case 'm' -> Pcre2.MULTILINE;
            case 's' -> Pcre2.DOTALL;
            case 'x' -> Pcre2.EXTENDED;
            case 'u' -> 0;
            default -> throw new MongoServerError(51108, "invalid flag in regex options: " + (char) option);
        };
    }

    /** Whether a string matches, or another value equals this regular expression. */
    public boolean accepts(Object value) {
        if (Values.rank(value) != Values.Rank.STRING) {
            return Values.equal(value, source);
        }
        try (Pcre2 search = new Pcre2(compiled, Values.text(value).getBytes(StandardCharsets.UTF_8))) {
            return search.find(0);
        }
    }

    /** The first matches, in the form of {@code $regexFind}. Positions count code points. */
    List<Document> find(String input, int limit) {
        byte[] text = input.getBytes(StandardCharsets.UTF_8);
        List<Document> matches = new ArrayList<>();
        long bytes = 0;
        int next = 0;
        int counted = 0;
        int position = 0;
        try (Pcre2 search = new Pcre2(compiled, text)) {
            while (matches.size() < limit && (next < text.length || matches.isEmpty()) && search.find(next)) {
                long[] offsets = search.offsets();
                for (; counted < offsets[0]; counted++) {
                    position += startsCharacter(text[counted]) ? 1 : 0;
                }
                List<String> groups = new ArrayList<>();
                for (int i = 0; i < offsets.length; i += 2) {
                    groups.add(offsets[i] < 0 ? null : part(text, (int) offsets[i], (int) offsets[i + 1]));
                    bytes += Values.memory(groups.get(i / 2)) + (i == 0 ? Values.memory(match(groups, 0)) : 0);
                    if (bytes > MAX_RESULT_BYTES) {
                        throw new MongoServerError(51151, "the matches need more than " + MAX_RESULT_BYTES + " bytes");
                    }
                }
                matches.add(match(groups, position));
                next = (int) Math.max(offsets[1], Math.max(offsets[0], next) + 1);
                while (next < text.length && !startsCharacter(text[next])) {
                    next++;
                }
            }
        }
        return matches;
    }

    private static boolean startsCharacter(byte value) {
        return (value & 0xc0) != 0x80;
    }

    /** With {@code \K}, the start can be after the end. */
    private static String part(byte[] text, int start, int end) {
        return new String(text, start, Math.max(0, end - start), StandardCharsets.UTF_8);
    }

    private static Document match(List<String> groups, int position) {
        return new Document("match", groups.get(0))
                .append("idx", position)
                .append("captures", new ArrayList<>(groups.subList(1, groups.size())));
    }

    /** The regular expression as a value. A stored value that equals it matches, too. */
    public BsonRegularExpression source() {
        return source;
    }

    /** Texts of the same length, with one of which every matching string starts. Empty if there are none. */
    public List<String> prefixes() {
        Matcher start = PLAIN_START.matcher(source.getPattern());
        boolean plain = (flags & (Pcre2.MULTILINE | Pcre2.EXTENDED)) == 0
                && !source.getPattern().contains("|")
                && !source.getPattern().contains("(?");
        String prefix = plain && start.lookingAt() ? start.group(1).replaceAll("\\\\(.)", "$1") : "";
        List<String> all = (flags & Pcre2.CASELESS) == 0 ? List.of(prefix) : spellings(prefix);
        return all.contains("") ? List.of() : all;
    }

    /** The cases of as many characters as have few of them. */
    private static List<String> spellings(String prefix) {
        List<String> all = List.of("");
        for (int i = 0; i < prefix.length() && prefix.charAt(i) < 0x80; i++) {
            char lower = Character.toLowerCase(prefix.charAt(i));
            // Unicode adds the sign for kelvin, and the long s.
            String cases = "" + lower + Character.toUpperCase(lower)
                    + (lower == 'k' ? "\u212a" : lower == 's' ? "\u017f" : "");
            List<String> longer = all.stream()
                    .flatMap(start -> cases.chars().distinct().mapToObj(next -> start + (char) next))
                    .toList();
            if (longer.size() > MAX_PREFIXES) {
                break;
            }
            all = longer;
        }
        return all;
    }
}
