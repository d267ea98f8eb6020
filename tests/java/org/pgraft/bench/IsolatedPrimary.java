package org.pgraft.bench;

import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.NodeHost;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/** Measures how long a primary answers its clients after the network to the other servers is cut. */
final class IsolatedPrimary {
    private static final long PAUSE_MILLIS = 5;

    private IsolatedPrimary() {}

    /** When the last commit and the last read succeeded, in seconds after the cut; 0 if none did. */
    record LastAnswers(double commit, double read) {}

    /** Isolates the primary until another server has replaced it. */
    static LastAnswers measure(FailoverCluster cluster) throws Exception {
        TestNode primary = cluster.primary();
        List<TestNode> others = cluster.cluster().others(primary);
        List<NodeHost> hosts = others.stream().map(TestNode::host).toList();
        primary.rows("CREATE TABLE IF NOT EXISTS isolated (number int)");
        ExecutorService threads = Executors.newFixedThreadPool(2);
        try {
            Client writer = new Client(primary, "INSERT INTO isolated VALUES (1)");
            Client reader = new Client(primary, "SELECT count(*) FROM pg_class");
            Future<Long> lastCommit = threads.submit(writer::run);
            Future<Long> lastRead = threads.submit(reader::run);
            Await.until("both clients have an answer", () -> writer.last != 0 && reader.last != 0);
            primary.host().dropFrom(hosts);
            // nothing reaches the primary any more, so it cannot renew its lease
            final long cut = System.nanoTime();
            primary.host().dropTo(hosts);
            Await.until("another server is the primary", () -> {
                for (TestNode other : others) {
                    if (!other.truth("SELECT pg_is_in_recovery()")) {
                        return true;
                    }
                }
                return false;
            });
            cluster.cluster().heal();
            return new LastAnswers(secondsAfter(cut, lastCommit), secondsAfter(cut, lastRead));
        } finally {
            threads.shutdownNow();
        }
    }

    private static double secondsAfter(long cut, Future<Long> last) throws Exception {
        return Math.max(0, last.get(Await.DEADLINE.toSeconds(), TimeUnit.SECONDS) - cut) / 1e9;
    }

    /** Repeats a statement in one session until the session ends. */
    private static final class Client {
        private final TestNode node;
        private final String statement;
        private volatile long last;

        Client(TestNode node, String statement) {
            this.node = node;
            this.statement = statement;
        }

        /** Returns the time of the last answer. */
        long run() throws InterruptedException {
            try (Session session = node.connect()) {
                while (true) {
                    session.run(statement);
                    last = System.nanoTime();
                    Thread.sleep(PAUSE_MILLIS);
                }
            } catch (SQLException e) {
                return last;
            }
        }
    }
}
