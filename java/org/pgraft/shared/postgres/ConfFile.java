package org.pgraft.shared.postgres;

import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The syntax of {@code postgresql.conf} and the files that it includes. Stateless. */
public final class ConfFile {
    private static final Pattern SETTING = Pattern.compile(
            "\\s*([\\w.]++)\\s*=?\\s*(?:'((?:[^'\\\\]++|''|\\\\.)*+)'|([^\\s'#=]+))\\s*(#.*)?", Pattern.DOTALL);
    private static final Pattern ESCAPE = Pattern.compile("['\\\\](?:([0-7]{1,3})|(.))");

    private ConfFile() {}

    /** A setting, without a line break. */
    public static String line(String name, String value) {
        return name + " = " + quote(value);
    }

    /** Settings, each with a line break. */
    public static String lines(Map<String, String> values) {
        final StringBuilder text = new StringBuilder();
        values.forEach((name, value) -> text.append(line(name, value)).append('\n'));
        return text.toString();
    }

    /** A value in quotes. */
    public static String quote(String value) {
        return "'" + escape(value) + "'";
    }

    /** A part of a value, for use between quotes. */
    public static String escape(String text) {
        return text.replace("\\", "\\\\")
                .replace("'", "''")
                .replace("\n", "\\n")
                .replace("\r", "\\r");
    }

    /** The name in lower case and the value, if a line of a configuration file has them. */
    public static Optional<Map.Entry<String, String>> setting(String line) {
        return Optional.of(SETTING.matcher(line))
                .filter(Matcher::matches)
                .map(found -> Map.entry(
                        found.group(1).toLowerCase(Locale.ROOT),
                        found.group(2) == null ? found.group(3) : unescape(found.group(2))));
    }

    /** An octal escape is one byte. */
    private static String unescape(String value) {
        final String bytes = ESCAPE.matcher(
                        new String(value.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1))
                .replaceAll(escape -> Matcher.quoteReplacement(
                        escape.group(1) != null
                                ? Character.toString(Integer.parseInt(escape.group(1), 8) & 0xff)
                                : "bfnrt".contains(escape.group(2))
                                        ? escape.group().translateEscapes()
                                        : escape.group(2)));
        return new String(bytes.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
    }
}
