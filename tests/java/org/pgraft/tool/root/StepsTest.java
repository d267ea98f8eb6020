package org.pgraft.tool.root;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.RootHelper;

/** The requests of a tool that the user of the server has taken over. */
final class StepsTest {
    @TempDir
    Path directory;

    private final Account user = new Account("attacker", 54321, 54321, "/");

    @Test
    void when_the_service_is_not_that_of_the_user_then_root_refuses() {
        for (String unit : List.of(
                "../../cron.d/x.service",
                "*.service",
                "--root=x.service",
                "reboot.target",
                "a\nb.service",
                "postgresql@17-missing.service")) {
            assertRefused(new ServerSteps(user, List.of()), ServerSteps.REMOVE_SETTINGS, directory, unit);
        }
    }

    @Test
    void when_a_path_contains_settings_of_systemd_then_they_stay_in_the_comment() {
        assertEquals(
                "# Written by pgraft for the server file:///a%0AExecStartPre=+/b%0D%5C\n",
                ServerSteps.header(Path.of("/a\nExecStartPre=+/b\r\\")));
    }

    @Test
    void when_a_directory_is_not_next_to_data_of_the_user_then_root_does_not_create_it() throws Exception {
        Path data = Files.createDirectory(directory.resolve("data"));
        assertRefused(new ServerSteps(user, List.of()), ServerSteps.CREATE_DIRECTORY, data, data + ".pgraft");

        ServerSteps ofOwner = new ServerSteps(Account.current(), List.of());
        assertRefused(ofOwner, ServerSteps.CREATE_DIRECTORY, data, directory.resolve("sudoers.d"));
        Files.createSymbolicLink(Path.of(data + ".credentials"), directory);
        assertRefused(ofOwner, ServerSteps.CREATE_DIRECTORY, data, data + ".credentials");
        Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxrwxr-x"));
        assertRefused(ofOwner, ServerSteps.CREATE_DIRECTORY, data, data + ".pgraft");
    }

    @Test
    void when_the_parent_of_the_data_belongs_to_root_then_root_creates_and_removes_the_directory() throws Exception {
        Assumptions.assumeTrue(Account.isRoot(), "the tests run as root");
        Path data = Files.setAttribute(Files.createDirectory(directory.resolve("data")), "unix:uid", user.uid());
        Path credentials = Path.of(data + ".credentials");
        ServerSteps steps = new ServerSteps(user, List.of());
        steps.run(ServerSteps.CREATE_DIRECTORY, List.of(data.toString(), credentials.toString()));
        assertEquals(user.uid(), Account.ownerOf(credentials).uid());

        assertRefused(steps, ServerSteps.REMOVE_DIRECTORY, data, data);
        steps.run(ServerSteps.REMOVE_DIRECTORY, List.of(data.toString(), credentials.toString()));
        assertTrue(Files.notExists(credentials));
    }

    @Test
    void when_a_name_is_not_that_of_a_server_then_root_does_not_rename_it() {
        for (String name : List.of("17/../../shadow", "17/a,;e id", "17/missing")) {
            assertRefused(
                    new RenamingSteps(user, List.of()),
                    RenamingSteps.RENAME_UNIT,
                    "/etc/postgresql/" + name,
                    15,
                    true,
                    directory);
        }
    }

    @Test
    void when_a_step_is_outside_the_scope_then_root_refuses() throws Exception {
        assertRefused(new SandboxSteps(user, List.of(directory.toString())), SandboxSteps.REMOVE);
        assertRefused(new PoolerSteps(user, List.of(directory.toString(), "false", "false")), PoolerSteps.RESTART);

        EditorSteps editor = new EditorSteps(user, List.of());
        editor.run(EditorSteps.CREATE, List.of("text"));
        editor.run(EditorSteps.DELETE, List.of());
        assertRefused(editor, EditorSteps.DELETE);
    }

    private static void assertRefused(RootHelper.Steps steps, String step, Object... arguments) {
        List<String> request = Stream.of(arguments).map(Object::toString).toList();
        String message = assertThrows(ToolException.class, () -> steps.run(step, request))
                .getMessage();
        assertTrue(message.startsWith("root refuses"), message);
    }
}
