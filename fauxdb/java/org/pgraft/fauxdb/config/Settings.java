package org.pgraft.fauxdb.config;

import java.io.IOException;
import java.io.Reader;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Properties;

/**
 * The settings of an instance; docs/settings.md describes them.
 *
 * @param members addresses of all instances as clients reach them; empty for a single instance
 * @param member the address of this instance in {@code members}
 * @param stageMemory limit for one stage of a pipeline, in bytes
 */
public record Settings(
        InetAddress listenAddress,
        int port,
        String postgresUrl,
        String postgresUser,
        String postgresPassword,
        int maxPostgresConnections,
        int maxUserConnections,
        int maxConnections,
        int groupThreshold,
        String replicaSet,
        List<String> members,
        String member,
        boolean authentication,
        String tlsCertificateFile,
        String tlsKeyFile,
        InetAddress metricsAddress,
        int metricsPort,
        long stageMemory,
        int ttlIntervalSeconds,
        String mongodbVersion,
        boolean testCommands) {

    /**
     * Reads the settings. Each argument is a file or has the form name=value; later ones win.
     *
     * @throws IllegalArgumentException with a message for the user
     */
    public static Settings of(List<String> arguments) {
        Properties values = new Properties();
        for (String argument : arguments) {
            String[] pair = argument.split("=", 2);
            if (pair.length == 2) {
                values.setProperty(pair[0], pair[1]);
            } else {
                try (Reader file = Files.newBufferedReader(Path.of(argument))) {
                    values.load(file);
                } catch (IOException e) {
                    throw new IllegalArgumentException("could not read file \"" + argument + "\": " + e, e);
                }
            }
        }
        InetAddress address = address(values, "listen_address");
        List<String> members = Arrays.stream(
                        text(values, "members", "").toLowerCase(Locale.ROOT).split("[, ]+"))
                .filter(m -> !m.isEmpty())
                .toList();
        int pool = number(values, "max_postgres_connections", 32, 2, 1000);
        boolean authentication = flag(values, "authentication", !address.isLoopbackAddress());
        Settings settings = new Settings(
                address,
                number(values, "port", 27017, 1, 65535),
                text(values, "postgres_url", "jdbc:postgresql://localhost:5432/fauxdb"),
                text(values, "postgres_user", "fauxdb"),
                text(values, "postgres_password", ""),
                pool,
                Math.min(
                        pool,
                        number(values, "max_user_connections", authentication ? Math.max(2, pool / 2) : pool, 2, 1000)),
                number(values, "max_connections", 5000, 1, 100_000),
                number(
                        values,
                        "group_threshold",
                        Math.max(4, Runtime.getRuntime().availableProcessors()),
                        0,
                        100_000),
                text(values, "replica_set", "pgraft"),
                members,
                text(values, "member", members.size() == 1 ? members.get(0) : "")
                        .toLowerCase(Locale.ROOT),
                authentication,
                text(values, "tls_certificate_file", ""),
                text(values, "tls_key_file", ""),
                address(values, "metrics_address"),
                number(values, "metrics_port", 0, 0, 65535),
                (long) number(values, "stage_memory_mb", 100, 1, 100_000) << 20,
                number(values, "ttl_interval_seconds", 60, 1, 86_400),
                text(values, "mongodb_version", "5.0.0"),
                flag(values, "test_commands", false));
        require(values.isEmpty(), "unrecognized settings: " + values.keySet());
        require(
                settings.postgresUrl.startsWith("jdbc:postgresql:"),
                "postgres_url must have the form jdbc:postgresql://HOST:PORT/DATABASE");
        require(
                members.stream().allMatch(m -> m.matches(".+:\\d+")),
                "each address in members must have the form HOST:PORT");
        require(
                members.isEmpty() ? settings.member.isEmpty() : members.contains(settings.member),
                "member must be one of the addresses in members");
        require(
                settings.tlsCertificateFile.isEmpty() == settings.tlsKeyFile.isEmpty(),
                "tls_certificate_file and tls_key_file must be set together");
        require(
                settings.mongodbVersion.matches("\\d{1,3}(\\.\\d{1,3}){2}"),
                "mongodb_version must have three numbers, such as 7.0.0");
        return settings;
    }

    private static void require(boolean condition, String message) {
        if (!condition) {
            throw new IllegalArgumentException(message);
        }
    }

    /** Takes a value out, so that only unknown names remain. */
    private static String text(Properties values, String name, String otherwise) {
        return values.remove(name) instanceof String value && !value.isBlank() ? value.strip() : otherwise;
    }

    private static int number(Properties values, String name, int otherwise, int least, int most) {
        String value = text(values, name, Integer.toString(otherwise));
        require(
                value.matches("\\d{1,9}") && Integer.parseInt(value) >= least && Integer.parseInt(value) <= most,
                name + " must be a number from " + least + " to " + most + ", not \"" + value + "\"");
        return Integer.parseInt(value);
    }

    private static boolean flag(Properties values, String name, boolean otherwise) {
        String value = text(values, name, otherwise ? "on" : "off");
        require(value.matches("on|off"), name + " must be on or off, not \"" + value + "\"");
        return value.equals("on");
    }

    private static InetAddress address(Properties values, String name) {
        String value = text(values, name, "127.0.0.1");
        try {
            return InetAddress.getByName(value.equals("*") ? "0.0.0.0" : value);
        } catch (UnknownHostException e) {
            throw new IllegalArgumentException("could not resolve " + name + " \"" + value + "\"", e);
        }
    }

    /** Omits the password. */
    @Override
    public String toString() {
        return "settings for port " + port;
    }
}
