package org.pgraft.pooler;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.version.Version;

/**
 * The settings that {@code pgraft pooler setup} has written.
 *
 * @param name name of this pooler, for operators
 * @param setup identifies the run of that command
 * @param servers the addresses that the user has specified
 * @param site the site for reads; empty if the user has specified none
 * @param database database with the extension
 * @param user role on the servers
 * @param tls how the servers are verified
 * @param writePort port of the PgBouncer for the primary
 * @param readPort port of the PgBouncer for the standbys
 * @param sessionPort port of the PgBouncer with session pooling
 * @param maxLag a standby is used only if it has all commits that are older than this
 */
record AgentSettings(
        String name,
        String setup,
        List<Address> servers,
        String site,
        String database,
        String user,
        String password,
        ServerTls tls,
        int writePort,
        int readPort,
        int sessionPort,
        Duration maxLag) {
    /** Reads a file in the format of {@link Properties}, unless it needs a later version. */
    static AgentSettings read(Path file, ServerTls tls) throws IOException {
        final Properties values = DurableFile.properties(file);
        Version.require(value(values, "version"), "file \"" + file + "\"");
        return new AgentSettings(
                value(values, "name"),
                values.getProperty("setup", ""),
                Arrays.stream(value(values, "servers").split(" +"))
                        .map(Address::parse)
                        .toList(),
                values.getProperty("site", "").strip(),
                value(values, "database"),
                value(values, "user"),
                value(values, "password"),
                tls,
                Integer.parseInt(value(values, "port")),
                Integer.parseInt(value(values, "read_port")),
                Integer.parseInt(value(values, "session_port")),
                Duration.ofSeconds(Long.parseLong(value(values, "max_lag"))));
    }

    private static String value(Properties values, String name) throws IOException {
        if (!values.containsKey(name)) {
            throw new IOException("the setting \"" + name + "\" is missing");
        }
        return values.getProperty(name).strip();
    }
}
