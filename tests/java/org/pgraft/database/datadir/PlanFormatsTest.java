package org.pgraft.database.datadir;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.datadir.OfflinePlan.Action;
import org.pgraft.database.datadir.OfflinePlan.Step;
import org.pgraft.formats.Formats;
import org.pgraft.shared.version.LaterVersionException;

/** The installed version reads the plan that the running version has written. */
final class PlanFormatsTest {
    @TempDir
    Path temp;

    @Test
    void when_a_committed_plan_is_read_then_it_has_its_steps() throws Exception {
        OfflinePlan plan = new OfflinePlan(List.of(
                new Step(Action.OUT, "old-1"),
                new Step(Action.RELEASE, "new-2", "old-1"),
                new Step(Action.IN, "new-2"),
                new Step(Action.REWIND, "rewound-3", "host=db1.example port=5432"),
                new Step(Action.CREATE, "empty-4"),
                new Step(Action.MARK, "new-2"),
                new Step(Action.DELETE, "old-1")));
        Formats.check(
                "plan",
                temp,
                data -> plan.write(new ServerFiles(data)),
                data -> assertEquals(plan, OfflinePlan.read(new ServerFiles(data))));
    }

    @Test
    void when_a_plan_has_a_later_version_then_it_is_neither_read_nor_canceled() throws Exception {
        ServerFiles files = new ServerFiles(temp);
        String text = Formats.LATER + "\nUNKNOWN\n";
        Path file = Files.writeString(Files.createDirectories(files.work()).resolve("plan"), text);
        for (Executable use : List.<Executable>of(
                () -> OfflinePlan.read(files),
                () -> OfflinePlan.uses(files, "new-1"),
                () -> OfflinePlan.cancel(files),
                () -> ServerRebuild.forgetSource(temp))) {
            assertEquals(
                    Formats.needsLater("file \"" + file + "\""),
                    assertThrows(LaterVersionException.class, use).getMessage());
            assertEquals(text, Files.readString(file));
        }
    }
}
