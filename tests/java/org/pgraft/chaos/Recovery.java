package org.pgraft.chaos;

import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.OptionalDouble;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/** Measures how long a cluster needs to recover. */
final class Recovery {
    /** Time limit of the measurement, longer than the permitted recovery time. */
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private static final long PAUSE_MILLIS = 50;

    private Recovery() {}

    /** Returns the seconds until a majority of the nodes has accepted a write each; empty after a timeout. */
    static OptionalDouble measure(List<TestNode> nodes, Keys keys) throws InterruptedException {
        long begin = System.nanoTime();
        CountDownLatch majority = new CountDownLatch(nodes.size() / 2 + 1);
        List<Thread> threads = nodes.stream()
                .map(node -> new Thread(
                        () -> {
                            if (writes(node, keys, begin)) {
                                majority.countDown();
                            }
                        },
                        "recovery of " + node))
                .toList();
        threads.forEach(Thread::start);
        boolean recovered = majority.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        double seconds = (System.nanoTime() - begin) / 1e9;
        // the stores are compared next, so no write may be running
        for (Thread thread : threads) {
            thread.join();
        }
        return recovered ? OptionalDouble.of(seconds) : OptionalDouble.empty();
    }

    /** Retries a write until it is accepted. Returns false after a timeout. */
    private static boolean writes(TestNode node, Keys keys, long begin) {
        while (System.nanoTime() - begin < TIMEOUT.toNanos()) {
            try (Session session = Client.open(node)) {
                session.run("SELECT pgraft_kv_put(?, 'yes')", keys.alive(node.number()));
                return true;
            } catch (SQLException e) {
                try {
                    Thread.sleep(PAUSE_MILLIS);
                } catch (InterruptedException interrupted) {
                    return false;
                }
            }
        }
        return false;
    }
}
