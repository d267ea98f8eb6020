package org.pgraft.docs;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import org.junit.jupiter.api.Assumptions;
import org.pgraft.harness.BackendKind;
import org.pgraft.harness.Output;

/** The machines of a page. Each is created for its first command. */
final class Machines implements Terminal, AutoCloseable {
    private static final Map<String, String> ADDRESSES =
            Map.of("db1", "10.0.0.1", "db2", "10.0.0.2", "db3", "10.0.0.3", "db4", "10.0.0.4");

    private final Path shared;
    private final Path binaries;
    private final Machine hub;
    private final Map<String, Machine> machines = new LinkedHashMap<>();

    /**
     * Skips the test if machines cannot be created or a program is missing.
     *
     * @param shared empty directory for files that the machines copy to each other
     */
    Machines(Path shared, String... programs) throws Exception {
        Assumptions.assumeTrue(BackendKind.current() == BackendKind.NAMESPACES, "needs network namespaces");
        for (String program : programs) {
            Assumptions.assumeTrue(
                    Arrays.stream(System.getenv("PATH").split(":"))
                            .anyMatch(directory -> Files.isExecutable(Path.of(directory, program))),
                    program + " is not installed");
        }
        // The user that runs the servers needs access.
        Files.setPosixFilePermissions(shared, PosixFilePermissions.fromString("rwxr-xr-x"));
        this.shared = shared;
        this.binaries = Path.of(System.getenv("PG_CONFIG")).getParent();
        this.hub = Machine.hub(binaries);
    }

    @Override
    public Output type(Transcript step) throws Exception {
        return machine(step.machine()).type(step.user(), step.directory(), step.command());
    }

    @Override
    public String psql() {
        return "psql";
    }

    @Override
    public String log(Transcript step) {
        try {
            return machine(step.machine()).serverLog();
        } catch (Exception e) {
            return "no log: " + e;
        }
    }

    private Machine machine(String name) throws Exception {
        Machine machine = machines.get(name);
        if (machine == null) {
            machine = Machine.at(name, ADDRESSES.get(name), hub, shared, binaries);
            machines.put(name, machine);
        }
        return machine;
    }

    @Override
    public void close() throws IOException {
        for (Machine machine : machines.values()) {
            machine.switchOff();
        }
        hub.switchOff();
    }
}
