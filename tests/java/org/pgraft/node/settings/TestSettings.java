package org.pgraft.node.settings;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.pgraft.shared.os.ConfigException;

/** Settings for unit tests. The defaults come from {@code native/guc.c}. */
public final class TestSettings {
    private static final String STRING = "\"(?:\\\\.|[^\"\\\\]++)*+\"";
    private static final Pattern DEFINITION =
            Pattern.compile("define_(\\w+)\\(\\s*\"pgraft\\.(\\w+)\",((?:" + STRING + "|[^\";]++)*+);");
    private static final Pattern ARGUMENT = Pattern.compile("(?:" + STRING + "|[^\",)]++)++");
    private static final Map<String, Long> UNITS =
            Map.of("GUC_UNIT_MS", 1L, "GUC_UNIT_S", 1000L, "GUC_UNIT_KB", 1024L, "GUC_UNIT_MB", 1024L * 1024);

    /** The properties of the server that {@code native/worker/engine_settings.c} adds. */
    private static final List<String> SERVER = List.of(
            "pgdata=",
            "server_port=5432",
            "server_programs=/usr/bin",
            "server_certificate=",
            "server_authorities=",
            "server_crl_file=",
            "server_crl_dir=",
            "server_kept_wal=-1",
            "server_archives=off",
            "restore_command=",
            "max_processes=256");

    /** What the engine receives if nothing is configured. */
    private static final List<String> DEFAULTS = defaults();

    private TestSettings() {}

    private static List<String> defaults() {
        final String source;
        try {
            source = Files.readString(Path.of("native/guc.c"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        final List<String> defaults = new ArrayList<>(SERVER);
        DEFINITION
                .matcher(source)
                .results()
                .forEach(found -> defaults.add(found.group(2) + "=" + value(found, source)));
        return defaults;
    }

    /** The default of a definition, in milliseconds or bytes. */
    private static String value(MatchResult definition, String source) {
        // After the name: description, details, variable, default, and the arguments of the type.
        final List<String> arguments = ARGUMENT.matcher(definition.group(3))
                .results()
                .map(argument -> argument.group().strip())
                .toList();
        final String value = arguments.get(3);
        return switch (definition.group(1)) {
            case "text" -> value.replace("\"", "");
            case "switch" -> value.equals("true") ? "on" : "off";
            case "number" ->
                Long.toString(
                        product(value) * (arguments.get(7).contains("GUC_UNIT") ? UNITS.get(arguments.get(7)) : 1));
            case "choice" -> choice(source.substring(source.indexOf(arguments.get(4) + "[] =")), value);
            default -> throw new IllegalArgumentException("unknown type of setting: " + definition.group());
        };
    }

    private static long product(String factors) {
        return Arrays.stream(factors.split(" \\* ")).mapToLong(Long::parseLong).reduce(1, (a, b) -> a * b);
    }

    /** The name of the first entry with this value. */
    private static String choice(String entries, String value) {
        return Pattern.compile("\\{\"(\\w+)\", " + value + ",")
                .matcher(entries)
                .results()
                .findFirst()
                .orElseThrow()
                .group(1);
    }

    /** The names of all settings. */
    static List<String> names() {
        return DEFAULTS.stream()
                .map(setting -> setting.substring(0, setting.indexOf('=')))
                .toList();
    }

    /** The settings of a server whose files set none. */
    public static Settings unchanged() {
        try {
            return parse(List.of());
        } catch (ConfigException e) {
            throw new AssertionError("the defaults are invalid", e);
        }
    }

    /** Parses {@code name=value}; the others have their defaults. */
    public static Settings parse(List<String> settings) throws ConfigException {
        final List<String> all = new ArrayList<>(DEFAULTS);
        all.addAll(settings);
        return Settings.parse(all);
    }
}
