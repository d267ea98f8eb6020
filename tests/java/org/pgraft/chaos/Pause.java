package org.pgraft.chaos;

import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.pgraft.harness.Await;
import org.pgraft.harness.TestNode;

/** Freezes processes with SIGSTOP and resumes them with SIGCONT. */
record Pause(String name, boolean wholeServer) implements Fault {
    private static final int MILLIS_MIN = 100;
    private static final int MAX_PER_MIN = 300;

    /** From 0.1 to 30 seconds, on a logarithmic scale. */
    @Override
    public Duration duration(Random random) {
        return Duration.ofMillis((long) (MILLIS_MIN * Math.pow(MAX_PER_MIN, random.nextDouble())));
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode node = cluster.randomNode(random);
        long worker = node.worker();
        List<Long> stopped = wholeServer ? node.processes() : List.of(worker);
        // the postmaster first, so that it does not start other processes
        signal(node, "STOP", stopped);
        if (wholeServer) {
            stopped = node.processes();
            signal(node, "STOP", stopped);
        }
        List<Long> pids = stopped;
        // running threads stop with a short delay
        Await.until(
                "the worker of " + node + " has stopped",
                () -> node.host()
                        .run(
                                "sh",
                                "-c",
                                "sed -E 's/.*\\) ([A-Za-z]) .*/\\1/' /proc/$1/stat",
                                "sh",
                                Long.toString(worker))
                        .text()
                        .strip()
                        .equals("T"));
        return new Injection() {
            @Override
            public void heal() {
                signal(node, "CONT", pids);
            }

            @Override
            public String verify() {
                return pids.size() + " processes of " + node + " frozen";
            }
        };
    }

    private static void signal(TestNode node, String signal, List<Long> pids) {
        // some processes may have exited
        node.host()
                .run(
                        "sh",
                        "-c",
                        "for pid in $2; do kill -$1 $pid 2>/dev/null; done; true",
                        "sh",
                        signal,
                        String.join(" ", pids.stream().map(Object::toString).toList()))
                .orFail("kill");
    }
}
