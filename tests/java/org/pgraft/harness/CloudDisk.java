package org.pgraft.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.pgraft.shared.os.BusyDisk;

/**
 * Limits the disk of a server as a cloud volume does. Its queue is deeper than that of a real disk. The limits do not
 * apply to what the kernel writes by itself.
 */
public final class CloudDisk {
    /** The reads, and also the writes, per second of a basic volume. */
    public static final int BASIC_OPERATIONS = 3000;

    private static final long BYTES_PER_SECOND = 125_000_000;

    private final TestNode node;
    private final ControlGroup group;

    /** Limits the processes that run now, and their children. */
    public CloudDisk(TestNode node, int operationsPerSecond) throws IOException {
        this.node = node;
        this.group = ControlGroup.create("blkio", node);
        limit(operationsPerSecond);
        attach();
    }

    /** The reason why disks cannot be limited; empty if they can. */
    public static Optional<String> obstacle() {
        return Files.exists(partition())
                ? ControlGroup.obstacle("blkio")
                : Optional.of("the servers are not on a disk");
    }

    private static Path partition() {
        return Path.of(
                "/sys/dev/block",
                BusyDisk.device(Path.of(System.getProperty("java.io.tmpdir"))).orElseThrow());
    }

    /** Changes the number of operations per second; 0 for no limit. */
    public void limit(int operationsPerSecond) throws IOException {
        // Only a whole disk can have limits.
        String disk = Files.readString(
                        partition().resolve(Files.exists(partition().resolve("partition")) ? "../dev" : "dev"))
                .strip();
        for (String direction : List.of("read", "write")) {
            group.set("blkio.throttle." + direction + "_iops_device", disk + " " + operationsPerSecond);
            group.set(
                    "blkio.throttle." + direction + "_bps_device",
                    disk + " " + (operationsPerSecond == 0 ? 0 : BYTES_PER_SECOND));
        }
    }

    /** The number of read operations so far. */
    public long reads() throws IOException {
        return group.read("blkio.throttle.io_serviced").stream()
                .map(line -> line.split(" "))
                .filter(fields -> fields[1].equals("Read"))
                .mapToLong(fields -> Long.parseLong(fields[2]))
                .sum();
    }

    /** Call it after a start of the server. */
    public void attach() throws IOException {
        group.add(node.processes());
    }

    public void remove() throws IOException, InterruptedException {
        limit(0);
        group.remove();
    }

    /** How many percent of the large files of tables are in the cache of the operating system. */
    public static double cachedPercent(TestNode node) {
        String script = """
            find "$0/base" -size +2M -exec fincore -bn -o RES,SIZE {} + |
              awk '{ cached += $1; size += $2 } END { print int(1000 * cached / size) }'
            """;
        Output perMille = node.host().run("sh", "-c", script, node.data()).orFail("fincore");
        return Integer.parseInt(perMille.text().strip()) / 10.0;
    }

    /** Removes the large files of tables from the cache of the operating system. */
    public static void evict(TestNode node) {
        node.host()
                .run(
                        "find",
                        node.data() + "/base",
                        "-size",
                        "+2M",
                        "-exec",
                        "dd",
                        "of={}",
                        "oflag=nocache",
                        "conv=notrunc,fdatasync",
                        "count=0",
                        "status=none",
                        ";")
                .orFail("dd");
    }
}
