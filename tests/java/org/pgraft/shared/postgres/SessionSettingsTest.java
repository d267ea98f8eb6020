package org.pgraft.shared.postgres;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A setting that protects the sessions of the server also protects those of the clients. */
final class SessionSettingsTest {
    @Test
    void when_the_server_replaces_a_default_then_clients_send_the_same_value() throws IOException {
        List<String> ofServer = Pattern.compile("\\{\"([\\w.]+)\", \"(.*)\"}")
                .matcher(Files.readString(Path.of("native/failover/settings/own_settings.c")))
                .results()
                // Operators read the messages of the clients, in their language.
                .filter(setting -> !setting.group(1).equals("lc_messages"))
                .map(setting -> setting.group(1) + "=" + setting.group(2).replace(", ", ","))
                .toList();

        assertEquals(
                ofServer,
                Stream.concat(SessionSettings.COMMON.stream(), SessionSettings.SINCE_17.stream())
                        .toList());
    }
}
