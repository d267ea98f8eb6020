package org.pgraft.scenarios.operations;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.Command;
import org.pgraft.harness.Output;

/** The script that refuses the removal of the package. {@link PackageTest} runs it through apt. */
final class PackageRemovalTest {
    private static final String PREAMBLE = """
        cd "$0"
        programs=$("${PG_CONFIG:-pg_config}" --bindir)
        release=${programs#/usr/lib/postgresql/}
        server=$PWD/${release%/bin}/main
        check="env PG_CLUSTER_CONF_ROOT=$PWD $1 $programs $PWD/pgraft.so"
        """;

    /** The check runs when a process of the user has loaded the library. The process ends with the pipe. */
    private static final String CHECK_WHILE_LOADED =
            "setpriv --reuid=$user env LD_PRELOAD=$PWD/pgraft.so yes | { read -r line; $check; }";

    private static final String AS_IN_A_CONTAINER = "check=\"setpriv --bounding-set=-sys_ptrace $check\"; ";

    @TempDir
    Path directory;

    @BeforeEach
    void createLibrary() {
        assumeTrue(System.getProperty("user.name").equals("root"), "the tests run as root");
        assertResult(0, "", "chmod 755 . && cc -shared -x c -o pgraft.so /dev/null");
    }

    @Test
    void when_the_settings_of_a_stopped_server_are_unreadable_then_the_removal_waits_for_their_correction() {
        assertResult(1, "cannot be read", "mkdir -p $server; echo \"'\" >$server/postgresql.conf; $check");
        assertResult(1, "would not start", "echo shared_preload_libraries=pgraft >$server/postgresql.conf; $check");
        assertResult(0, "", "echo >$server/postgresql.conf; $check");
    }

    @Test
    void when_another_user_than_postgres_loads_the_library_then_that_does_not_prevent_the_removal() {
        assertResult(1, "would not start", "user=postgres; " + CHECK_WHILE_LOADED);
        assertResult(0, mayInspectOtherUsers() ? "warning: process" : "", "user=nobody; " + CHECK_WHILE_LOADED);
    }

    /** In most containers, root lacks CAP_SYS_PTRACE, which is bit 19. The next test covers that. */
    private static boolean mayInspectOtherUsers() {
        String line =
                Command.run(List.of("grep", "^CapEff:", "/proc/self/status")).text();
        return (Long.parseUnsignedLong(line.substring("CapEff:".length()).strip(), 16) >> 19 & 1) == 1;
    }

    @Test
    void when_root_may_not_inspect_other_users_then_the_check_becomes_postgres_and_no_other_user() {
        assertResult(1, "would not start", AS_IN_A_CONTAINER + "user=postgres; " + CHECK_WHILE_LOADED);
        // The user could stop each process that the check starts in that name, and delay the removal.
        Output output = assertResult(0, "", AS_IN_A_CONTAINER + "user=nobody; " + CHECK_WHILE_LOADED);
        assertFalse(output.text().contains("warning: process"), output::text);
    }

    private Output assertResult(int status, String text, String script) {
        String program =
                Path.of("packaging/installed/require_unused").toAbsolutePath().toString();
        Output output = Command.run(List.of("sh", "-ec", PREAMBLE + script, directory.toString(), program));
        assertEquals(status, output.status(), output::text);
        assertTrue(output.text().contains(text), output::text);
        return output;
    }
}
