package org.pgraft.fauxdb.expression;

import de.bwaldvogel.mongo.bson.BsonRegularExpression;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Values;

/** A regular expression of a client. Java evaluates it, with a limit for backtracking. Immutable. */
public final class Regex {
    private static final int MAX_LENGTH = 32_764;
    private static final long MAX_STEPS = 50_000_000;
    private static final long MAX_RESULT_BYTES = 64 << 20;
    private static final Pattern PLAIN_START = Pattern.compile("\\^([\\p{Alnum} _/:@,=-]*)(?![?*{])");

    private final BsonRegularExpression source;
    private final Pattern pattern;

    public Regex(String text, String options) {
        if (text.length() > MAX_LENGTH) {
            throw Code.BadValue.error("regular expression is longer than " + MAX_LENGTH + " characters");
        }
        int flags = Pattern.UNICODE_CASE | Pattern.UNIX_LINES;
        for (int i = 0; i < options.length(); i++) {
            char option = options.charAt(i);
            flags |= switch (option) {
                case 'i' -> Pattern.CASE_INSENSITIVE;
                case 'm' -> Pattern.MULTILINE;
                case 's' -> Pattern.DOTALL;
                case 'x' -> Pattern.COMMENTS;
                case 'u' -> 0;
                default -> throw new MongoServerError(51108, "invalid flag in regex options: " + option);
            };
        }
        if (text.contains("[:") && text.contains(":]")) {
            // Java would read them as lists of characters.
            throw Code.unsupported("POSIX character classes in regular expressions; use \\p{Alpha} and the like");
        }
        try {
            pattern = Pattern.compile(text, flags);
        } catch (PatternSyntaxException e) {
            throw new MongoServerError(51091, "Regular expression is invalid: " + e.getDescription());
        }
        source = new BsonRegularExpression(text, options);
    }

    /** Whether a string matches, or another value equals this regular expression. */
    public boolean accepts(Object value) {
        if (Values.rank(value) != Values.Rank.STRING) {
            return Values.equal(value, source);
        }
        try {
            return pattern.matcher(new CountedText(Values.text(value))).find();
        } catch (StackOverflowError e) {
            throw tooComplex();
        }
    }

    /** The first matches, in the form of {@code $regexFind}. Positions count code points. */
    List<Document> find(String text, int limit) {
        Matcher matcher = pattern.matcher(new CountedText(text));
        List<Document> matches = new ArrayList<>();
        long bytes = 0;
        int start = 0;
        int position = 0;
        try {
            while (matches.size() < limit && matcher.find()) {
                // After an empty match, Java continues in the middle of a surrogate pair.
                if (matcher.start() < text.length() && Character.isLowSurrogate(text.charAt(matcher.start()))) {
                    continue;
                }
                position += text.codePointCount(start, matcher.start());
                start = matcher.start();
                List<String> captures = new ArrayList<>();
                Document match = new Document("match", matcher.group())
                        .append("idx", position)
                        .append("captures", captures);
                bytes += Values.memory(match);
                for (int group = 1; group <= matcher.groupCount() && bytes <= MAX_RESULT_BYTES; group++) {
                    captures.add(matcher.group(group));
                    bytes += Values.memory(captures.get(group - 1));
                }
                if (bytes > MAX_RESULT_BYTES) {
                    throw new MongoServerError(51151, "the matches need more than " + MAX_RESULT_BYTES + " bytes");
                }
                matches.add(match);
                // Unlike Java, MongoDB starts no further search at the end of the text.
                if (matcher.end() == text.length() || text.offsetByCodePoints(start, 1) == text.length()) {
                    break;
                }
            }
        } catch (StackOverflowError e) {
            throw tooComplex();
        }
        return matches;
    }

    /** The regular expression as a value. A stored value that equals it matches, too. */
    public BsonRegularExpression source() {
        return source;
    }

    /** The text with which every matching string starts; may be empty. */
    public String prefix() {
        Matcher start = PLAIN_START.matcher(source.getPattern());
        boolean plain = source.getOptions().matches("[su]*")
                && !source.getPattern().contains("|")
                && !source.getPattern().contains("(?");
        return plain && start.lookingAt() ? start.group(1) : "";
    }

    private static MongoServerError tooComplex() {
        return new MongoServerError(51156, "regular expression needs too much backtracking");
    }

    private static final class CountedText implements CharSequence {
        private final String text;
        private long steps;

        CountedText(String text) {
            this.text = text;
        }

        @Override
        public char charAt(int index) {
            if (++steps > MAX_STEPS + 10L * text.length()) {
                throw tooComplex();
            }
            return text.charAt(index);
        }

        @Override
        public int length() {
            return text.length();
        }

        @Override
        public CharSequence subSequence(int start, int end) {
            return text.subSequence(start, end);
        }

        @Override
        public String toString() {
            return text;
        }
    }
}
