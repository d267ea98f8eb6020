package org.pgraft.database.config;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.config.ServerSetting.Effect;
import org.pgraft.formats.Formats;
import org.pgraft.node.settings.Settings;

/**
 * In a trial start, the installed library writes its settings for a running engine of another version. So the result
 * never gets another field or effect.
 */
final class TrialFormatsTest {
    private static final Map<String, ServerSetting> SETTINGS = Map.of(
            "work_mem", new ServerSetting("8MB", ServerSetting.CLUSTER, "8192kB", Effect.RELOAD),
            "port", new ServerSetting("5432", ServerSetting.DEFAULT, "", Effect.START),
            "max_connections", new ServerSetting("100", ServerSetting.ALTER_SYSTEM, "200", Effect.PENDING),
            "app.color", new ServerSetting("red", ServerSetting.CLUSTER, "red", Effect.UNDEFINED));

    @Test
    void when_a_committed_result_is_read_then_it_has_each_effect(@TempDir Path temp) throws Exception {
        assertEquals(SETTINGS.size(), Effect.values().length, "older engines cannot read another effect");
        Formats.check("trial", temp, TrialFormatsTest::write, directory -> {
            String result = Files.readString(directory.resolve("result"));
            assertEquals(SETTINGS, ServerSetting.parse(Settings.fields(result)));
        });
    }

    /** The text follows {@code setting_list.c}. */
    private static void write(Path directory) throws IOException {
        String fields = "work_mem|8MB|cluster|8192kB|RELOAD|port|5432|default||START|"
                + "max_connections|100|ALTER SYSTEM|200|PENDING|app.color|red|cluster|red|UNDEFINED|";
        Files.writeString(directory.resolve("result"), fields.replace('|', '\037'));
    }
}
