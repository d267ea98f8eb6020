package org.pgraft.harness;

import java.time.Duration;
import java.util.Optional;

/** Limits the CPU of a server while its sessions compute without pauses. */
final class CpuShortage {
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
        return ControlGroup.obstacle("cpu");
    }

    /** Limits the server, but not its clients, to a part of a core for some time. */
    static void withQuota(TestNode node, double cores, int sessions, Duration length) throws Exception {
        ControlGroup group = ControlGroup.create("cpu", node);
        try {
            group.set("cpu.cfs_quota_us", Math.round(cores * PERIOD_MICROS));
            group.add(node.processes());
            keepBusy(node, sessions, cores(node), length);
            if (group.read("cpu.stat").contains("nr_throttled 0")) {
                throw new IllegalStateException(node + " has not reached its CPU quota");
            }
        } finally {
            group.remove();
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
