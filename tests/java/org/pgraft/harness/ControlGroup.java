package org.pgraft.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** A control group of Linux, in version 1, for the processes of a server. */
record ControlGroup(Path directory) {
    private static final Path ROOT = Path.of("/sys/fs/cgroup");

    /** The reason why a controller cannot be used; empty if it can. */
    static Optional<String> obstacle(String controller) {
        if (BackendKind.current() == BackendKind.CONTAINERS) {
            return Optional.of("limits need servers that run as processes");
        }
        return Files.isWritable(ROOT.resolve(controller).resolve("cgroup.procs"))
                ? Optional.empty()
                : Optional.of("limits need root, and cgroup v1 in " + ROOT.resolve(controller));
    }

    /** Creates a group below that of the test, which the server has inherited. */
    static ControlGroup create(String controller, TestNode node) throws IOException {
        node.expectFailure();
        String own = Files.readAllLines(Path.of("/proc/self/cgroup")).stream()
                .map(line -> line.split(":", 3))
                .filter(fields -> List.of(fields[1].split(",")).contains(controller))
                .findFirst()
                .orElseThrow()[2];
        return new ControlGroup(Files.createDirectory(
                Path.of(ROOT.resolve(controller) + own, "pgraft-" + Owner.self() + "-" + node.name())));
    }

    void set(String name, Object value) throws IOException {
        Files.writeString(directory.resolve(name), value.toString());
    }

    List<String> read(String name) throws IOException {
        return Files.readAllLines(directory.resolve(name));
    }

    void add(List<?> pids) throws IOException {
        for (Object pid : pids) {
            try {
                set("cgroup.procs", pid);
            } catch (IOException e) {
                if (Files.exists(Path.of("/proc/" + pid))) {
                    throw e;
                }
            }
        }
    }

    void remove() throws InterruptedException {
        Await.until(directory + " is removed", () -> {
            new ControlGroup(directory.getParent()).add(read("cgroup.procs"));
            return directory.toFile().delete();
        });
    }
}
