package org.pgraft.tool.setup;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.ControlData;
import org.pgraft.tool.machine.LocalServer;
import org.pgraft.tool.machine.Programs;

/** The settings that a former member needs to start without pgraft, which has raised them only in memory. */
final class RecoverySettings {

    private RecoverySettings() {}

    /** The values by their names. Replication slots for other members do not count, so remove them. */
    static Map<String, String> of(LocalServer server) throws IOException, InterruptedException {
        final String control = Programs.run(
                        "env", "LC_ALL=C", server.installation().program("pg_controldata"), server.data())
                .orFail(
                        "cannot read the control file in " + server.data(),
                        "Check that the data directory is complete.");
        final Map<String, String> settings = new ControlData(control.lines().toList()).settings();
        final long slots = DurableFile.list(server.data().resolve("pg_replslot")).stream()
                .filter(slot -> !isOfMember(slot))
                .count();
        if (slots > Long.parseLong(server.setting("max_replication_slots"))) {
            settings.put("max_replication_slots", Long.toString(slots));
        }
        return settings;
    }

    /** Whether a directory in {@code pg_replslot} is the slot for another member. */
    static boolean isOfMember(Path slot) {
        return slot.getFileName().toString().startsWith("pgraft_");
    }

    /** The value of {@code shared_preload_libraries} without pgraft. */
    static String otherLibraries(LocalServer server) throws IOException, InterruptedException {
        return Stream.of(server.setting("shared_preload_libraries").split(","))
                .filter(library -> !library.matches("(.*[\\s\"/])?pgraft(\\.so)?[\\s\"]*"))
                .collect(Collectors.joining(","))
                .strip();
    }
}
