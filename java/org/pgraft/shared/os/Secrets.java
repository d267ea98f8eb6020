package org.pgraft.shared.os;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Removes passwords from the connection string of a program, because all users of the machine can read its arguments.
 * The passwords go into its environment or a temporary file, which only the same user can read. Not thread-safe.
 */
final class Secrets implements Closeable {
    private static final Pattern OPTION = Pattern.compile("(--dbname=|--source-server=)(.*)", Pattern.DOTALL);

    /** A parameter in the syntax of libpq. The groups are its name, and its value with or without quotes. */
    private static final Pattern PARAMETER = Pattern.compile(
            "\\G\\s*+([^=\\s]++)\\s*+=\\s*+(?:'((?:[^'\\\\]|\\\\.)*+)'|(?!')((?:[^\\s\\\\]|\\\\.)*+))", Pattern.DOTALL);

    /** libpq has no environment variables for these, but reads them from a service file. */
    private static final Set<String> IN_FILE =
            Set.of("sslpassword", "oauth_client_secret", "scram_client_key", "scram_server_key");

    private final Map<String, String> forFile = new LinkedHashMap<>();
    private Path file;

    /** Changes the command and the environment of a program. The program must end before {@link #close}. */
    void hide(ProcessBuilder program) throws IOException {
        final List<String> command = new ArrayList<>();
        for (String argument : program.command()) {
            final Matcher option = OPTION.matcher(argument);
            command.add(
                    option.matches()
                            ? option.group(1) + withoutSecrets(option.group(2), program.environment())
                            : argument);
        }
        program.command(command);
        if (!forFile.isEmpty()) {
            // Only the owner can read a temporary file.
            file = Files.createTempFile("pgraft-service", null);
            Files.writeString(
                    file,
                    forFile.entrySet().stream()
                            .map(secret -> secret.getKey() + "=" + secret.getValue() + "\n")
                            .collect(Collectors.joining("", "[pgraft]\n", "")));
            program.environment().putAll(Map.of("PGSERVICEFILE", file.toString(), "PGSERVICE", "pgraft"));
        }
    }

    private String withoutSecrets(String connection, Map<String, String> environment) throws IOException {
        final StringBuilder visible = new StringBuilder();
        final Matcher parameter = PARAMETER.matcher(connection);
        boolean hasService = false;
        int end = 0;
        while (parameter.find()) {
            final String name = parameter.group(1);
            final String value =
                    parameter.group(parameter.group(2) != null ? 2 : 3).replaceAll("(?s)\\\\(.)", "$1");
            hasService |= name.equals("service");
            if (name.equals("password")) {
                environment.put("PGPASSWORD", value);
            } else if (IN_FILE.contains(name)) {
                forFile.put(name, value);
            } else {
                visible.append(parameter.group()).append(' ');
            }
            end = parameter.end();
        }
        if (!connection.substring(end).isBlank()) {
            throw new IOException("pgraft.replication_options is not a valid list of connection parameters");
        }
        if (hasService && !forFile.isEmpty()) {
            throw new IOException("pgraft.replication_options names a service. Move "
                    + String.join(", ", forFile.keySet()) + " to its file");
        }
        return visible.toString().strip();
    }

    @Override
    public void close() throws IOException {
        if (file != null) {
            Files.deleteIfExists(file);
        }
    }
}
