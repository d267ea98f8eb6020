package org.pgraft.chaos.database;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.pgraft.chaos.database.DatabaseClient.Type;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/**
 * The clients of a round. Some connect to the primary with the addresses of all servers. For each server, another
 * client stays connected to it, so it notices if an earlier primary still answers. One client only reads. One more
 * thread cancels or terminates sessions that wait for standbys.
 */
final class DatabaseWorkload {
    /** The application name of sessions that prepare a fault. Their commits are not canceled. */
    static final String SPARED = "fault";

    private static final int CLIENTS = 5;
    private static final int CANCEL_MILLIS = 100;
    private static final int JOIN_MILLIS = 20_000;

    private final FailoverCluster cluster;
    private final List<DatabaseClient> clients = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean stopped;

    DatabaseWorkload(FailoverCluster cluster, Random random, TransactionHistory history) {
        this.cluster = cluster;
        for (int i = 1; i <= CLIENTS; i++) {
            clients.add(
                    new DatabaseClient(i, cluster::connect, Type.APPLICATION, new Random(random.nextLong()), history));
        }
        for (TestNode node : cluster.nodes()) {
            clients.add(new DatabaseClient(
                    CLIENTS + node.number(),
                    () -> node.connect("postgres", 2, 10),
                    Type.STICKY,
                    new Random(random.nextLong()),
                    history));
        }
        clients.add(new DatabaseClient(
                clients.size() + 1, cluster::connect, Type.READER, new Random(random.nextLong()), history));
        clients.forEach(this::start);
        Random cancels = new Random(random.nextLong());
        start(() -> cancel(cancels));
    }

    /** The number of clients that write. */
    static int writers(FailoverCluster cluster) {
        return CLIENTS + cluster.nodes().size();
    }

    private void start(Runnable task) {
        Thread thread = new Thread(task, "database client " + threads.size());
        thread.setDaemon(true);
        threads.add(thread);
        thread.start();
    }

    /** Nothing that ends a session during its commit may make the commit visible or acknowledged too early. */
    private void cancel(Random random) {
        while (!stopped) {
            try (Session session = cluster.connect()) {
                while (!stopped) {
                    Thread.sleep(CANCEL_MILLIS);
                    session.run("SELECT " + (random.nextInt(5) == 0 ? "pg_terminate_backend" : "pg_cancel_backend")
                            + "(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
                            + " AND application_name <> '" + SPARED + "' LIMIT 1");
                }
            } catch (SQLException e) {
                // The primary has failed. Without a pause, the attempts would keep all servers busy.
                LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(1));
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    /** Stops the clients, and waits until they have finished. */
    void stop() throws InterruptedException {
        stopped = true;
        clients.forEach(DatabaseClient::stop);
        for (Thread thread : threads) {
            thread.join(JOIN_MILLIS);
            thread.interrupt();
        }
    }
}
