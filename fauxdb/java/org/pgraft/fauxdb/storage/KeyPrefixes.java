package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.List;

/**
 * Covers a range of keys with prefixes. GIN cannot search for a range of elements, but it can search a tsvector for
 * prefixes; {@code fauxdb.lexemes()} makes one of the keys of an array. For example, the digits from 37 on are 37, 38,
 * 39, 4, 5 and so on. The result can cover more than the range.
 */
final class KeyPrefixes {
    /** Enough for dates and ObjectIds. */
    private static final int LENGTH = 26;

    /** GIN tests each row against all prefixes. With more than these on one side, the last one is not refined. */
    private static final int MAX_TERMS = 250;

    private static final char BEYOND_ASCII = 0x7f;

    private final String low;
    private final String high;

    /** The lexeme of arrays that are too long for a tsvector comes first. */
    private final List<String> terms = new ArrayList<>(List.of("'*'"));

    private KeyPrefixes(String low, String high) {
        this.low = low;
        this.high = high;
    }

    /** A tsquery for the keys from low to high, inclusive. */
    static String between(String low, String high) {
        KeyPrefixes range = new KeyPrefixes(lexeme(low), lexeme(high));
        if (range.low.compareTo(range.high) <= 0) {
            range.cover("", true, true, 0);
        }
        return String.join("|", range.terms);
    }

    /** Shortens a key to printable ASCII, without reversing the order of any two keys. */
    private static String lexeme(String key) {
        int end = 0;
        while (end < Math.min(key.length(), LENGTH) && key.charAt(end) >= ' ') {
            if (key.charAt(end) >= BEYOND_ASCII) {
                return key.substring(0, end) + BEYOND_ASCII;
            }
            end++;
        }
        return key.substring(0, end);
    }

    /** Covers the part of the range that starts with the prefix. The flags say which bounds start with it, too. */
    private void cover(String prefix, boolean startsLow, boolean startsHigh, int used) {
        int position = prefix.length();
        boolean lowLimits = startsLow && position < low.length();
        if ((!lowLimits && !startsHigh) || used > MAX_TERMS) {
            terms.add(quote(prefix) + ":*");
            return;
        }
        if (!lowLimits) {
            terms.add(quote(prefix));
        }
        if (startsHigh && position == high.length()) {
            return;
        }
        char first = lowLimits ? low.charAt(position) : ' ';
        char last = startsHigh ? high.charAt(position) : BEYOND_ASCII;
        List<Character> next = new ArrayList<>();
        for (char c = first; c <= last; c++) {
            if ((lowLimits && c == first) || (startsHigh && c == last) || canFollow(prefix, c)) {
                next.add(c);
            }
        }
        for (char c : next) {
            cover(prefix + c, lowLimits && c == first, startsHigh && c == last, used + next.size());
        }
    }

    /** The other characters of dates are at fixed positions, so they are those of a bound. */
    private static boolean canFollow(String prefix, char c) {
        return switch (prefix.isEmpty() ? ' ' : prefix.charAt(0)) {
            case 'D', 'K', 'L' -> Character.isDigit(c) || c == '~';
            case 'I' -> Character.isDigit(c) || (c >= 'a' && c <= 'f');
            default -> true;
        };
    }

    private static String quote(String lexeme) {
        return "'" + lexeme.replace("\\", "\\\\").replace("'", "\\'") + "'";
    }
}
