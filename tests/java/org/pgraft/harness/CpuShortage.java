package org.pgraft.harness;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Limits the CPU of a server while its sessions compute without pauses. */
final class CpuShortage {
    private static final Path CGROUPS = Path.of("/sys/fs/cgroup/cpu");
    private static final String QUOTA = "cpu.cfs_quota_us";

    /** The default period of a quota, also in containers. */
    private static final int PERIOD_MICROS = 100_000;

    /** Takes a few milliseconds. The default transaction of pgbench would mostly wait for locks and for the disk. */
    private static final String QUERY = "SELECT count(*) FROM generate_series(1, 20000)";

    private CpuShortage() {}

    /** Runs the server and its clients on one core for some time. */
    static void onOneCore(TestNode node, int sessions, Duration length) {
        String all = cores(node);
        String first = all.split("[-,]")[0];
        try {
            pin(node, first);
            keepBusy(node, sessions, first, length);
        } finally {
            pin(node, all);
        }
    }

    /** The reason why {@link #withQuota} does not work; empty if it does. */
    static Optional<String> quotaObstacle() {
        if ("containers".equals(System.getProperty("pgraft.test.backend"))) {
            return Optional.of("a CPU quota needs PGRAFT_TEST_BACKEND=processes");
        }
        return Files.isWritable(CGROUPS.resolve(QUOTA))
                ? Optional.empty()
                : Optional.of("a CPU quota needs root, and cgroup v1 in " + CGROUPS);
    }

    /** Limits the server, but not its clients, to a part of a core for some time. */
    static void withQuota(TestNode node, double cores, int sessions, Duration length) throws Exception {
        // the server has inherited the cgroup of the test
        Path parent = Path.of(CGROUPS
                + Files.readAllLines(Path.of("/proc/self/cgroup")).stream()
                        .map(line -> line.split(":", 3))
                        .filter(fields -> List.of(fields[1].split(",")).contains("cpu"))
                        .findFirst()
                        .orElseThrow()[2]);
        Path group = Files.createDirectory(parent.resolve("pgraft-" + Owner.self()));
        try {
            Files.writeString(group.resolve(QUOTA), Long.toString(Math.round(cores * PERIOD_MICROS)));
            move(node.processes(), group);
            keepBusy(node, sessions, cores(node), length);
            if (Files.readAllLines(group.resolve("cpu.stat")).contains("nr_throttled 0")) {
                throw new IllegalStateException(node + " has not reached its CPU quota");
            }
        } finally {
            Await.until(group + " is removed", () -> {
                move(Files.readAllLines(group.resolve("cgroup.procs")), parent);
                return group.toFile().delete();
            });
        }
    }

    private static void move(List<?> pids, Path group) throws IOException {
        for (Object pid : pids) {
            try {
                Files.writeString(group.resolve("cgroup.procs"), pid.toString());
            } catch (IOException e) {
                if (Files.exists(Path.of("/proc/" + pid))) {
                    throw e;
                }
            }
        }
    }

    /** The cores of the host, as a list for taskset. */
    private static String cores(TestNode node) {
        return node.host()
                .run("sed", "-n", "s/^Cpus_allowed_list://p", "/proc/self/status")
                .orFail("listing cores")
                .text()
                .strip();
    }

    private static void pin(TestNode node, String cores) {
        // The postmaster is first, because new processes inherit its cores. The others can exit at any time.
        node.host().run("sh", "-ec", """
            postmaster=$(head -n 1 "$1/postmaster.pid")
            taskset -apc "$2" "$postmaster"
            for pid in $(pgrep -P "$postmaster"); do taskset -apc "$2" "$pid" || true; done
            """, "sh", node.data(), cores).orFail("taskset");
    }

    private static void keepBusy(TestNode node, int sessions, String clientCores, Duration length) {
        NodeHost host = node.host();
        Output output = host.run(
                "sh",
                "-c",
                "echo '%s' | taskset -c %s '%s/pgbench' -n -f - -c %s -T %s -h %s -p %s -U postgres postgres"
                        .formatted(
                                QUERY,
                                clientCores,
                                host.binaries(),
                                sessions,
                                length.toSeconds(),
                                host.address(),
                                host.serverPort()));
        // status 2: the server has ended sessions, which is a result of the measurement
        if (output.status() != 2) {
            output.orFail("pgbench");
        }
    }
}
