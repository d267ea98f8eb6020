package org.pgraft.database.config;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The files with which {@code native/failover/restart/fallback.c} returns to settings that have worked. The methods
 * block.
 *
 * @param data the data directory
 */
public record Fallback(Path data) {
    private Path file(String name) {
        return data.resolve("pgsql_tmp_pgraft").resolve("config_" + name);
    }

    /** Replaces the settings of the cluster after a failed start. It exists while new ones have not proven to work. */
    Path settings() {
        return file("fallback");
    }

    void keep(List<String> lines) throws IOException {
        Files.createDirectories(settings().getParent());
        ManagedFiles.write(settings(), lines);
        // The start in progress proves nothing about newer settings.
        Files.deleteIfExists(file("attempts"));
    }

    /** Whether the server is starting with new settings. */
    public boolean isTrying() {
        return Files.exists(file("attempts"));
    }

    void discard() throws IOException {
        Files.deleteIfExists(settings());
        Files.deleteIfExists(file("attempts"));
    }

    /** Why the server has not started with a version; empty if that has not happened. */
    String failure(long version) throws IOException {
        final String text = Files.exists(file("failure"))
                ? new String(Files.readAllBytes(file("failure")), StandardCharsets.UTF_8)
                : "";
        return text.startsWith(version + " ") ? text.substring(text.indexOf(' ') + 1) : "";
    }

    void recordFailure(long version, String reason) throws IOException {
        Files.writeString(file("failure"), version + " " + reason);
    }

    void forgetFailure() throws IOException {
        Files.deleteIfExists(file("failure"));
    }
}
