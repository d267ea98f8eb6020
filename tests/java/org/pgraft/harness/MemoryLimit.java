package org.pgraft.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Limits the memory of a server, as a container does. This includes the files that it has read first. */
public final class MemoryLimit {
    private final ControlGroup group;

    /** Call it before the server starts, because a group counts only the memory that its processes have requested. */
    public MemoryLimit(TestNode node) throws IOException {
        group = ControlGroup.create("memory", node);
        Path members = group.directory().resolve("cgroup.procs");
        Files.setOwner(members, Files.getOwner(Path.of(node.data())));
        node.setLauncher(List.of("sh", "-ec", "echo $$ >\"$0\"; exec \"$@\"", members.toString()));
    }

    /** The reason why memory cannot be limited; empty if it can. */
    public static Optional<String> obstacle() {
        return ControlGroup.obstacle("memory");
    }

    /** Leaves so much for programs, cached tables and new sessions together. */
    public void leave(long megabytes) throws IOException {
        group.set("memory.limit_in_bytes", statistic("rss") + statistic("shmem") + (megabytes << 20));
    }

    /** Evicts all files at once, also the code that is in use. */
    public void evict() throws IOException {
        group.set("memory.force_empty", 0);
    }

    /** How often a process had to wait until a page of a program was read from the disk. */
    public long majorFaults() throws IOException {
        return statistic("pgmajfault");
    }

    private long statistic(String name) throws IOException {
        return group.read("memory.stat").stream()
                .filter(line -> line.startsWith(name + " "))
                .mapToLong(line -> Long.parseLong(line.split(" ")[1]))
                .sum();
    }

    public void remove() throws InterruptedException {
        group.remove();
    }
}
