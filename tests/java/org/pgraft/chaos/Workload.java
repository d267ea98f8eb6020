package org.pgraft.chaos;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.pgraft.harness.Await;
import org.pgraft.harness.TestNode;

/**
 * Clients, lock clients and watchers on all nodes. Clients and lock clients run until {@link #stopWriting}, watchers
 * until the workload is closed.
 */
final class Workload implements AutoCloseable {
    private static final int CLIENTS_PER_NODE = 2;

    private final List<Client> clients = new ArrayList<>();
    private final List<LockClient> lockClients = new ArrayList<>();
    private final List<Watcher> watchers = new ArrayList<>();
    private final List<Thread> writers = new ArrayList<>();
    private final List<Thread> watcherThreads = new ArrayList<>();
    private volatile Set<TestNode> readOnly = Set.of();

    /** @param revision last revision before the workload */
    Workload(List<TestNode> nodes, Keys keys, Random random, History history, long revision) {
        for (int i = 0; i < nodes.size() * CLIENTS_PER_NODE; i++) {
            TestNode node = nodes.get(i % nodes.size());
            Client client =
                    new Client(i, node, keys, new Random(random.nextLong()), history, () -> readOnly.contains(node));
            clients.add(client);
            writers.add(started(client, "client " + i + " of " + node));
        }
        for (TestNode node : nodes) {
            // They pause while any node is read-only, because releasing a lock writes on another node.
            LockClient lockClient = new LockClient(
                    node.number(), node, keys, new Random(random.nextLong()), history, () -> !readOnly.isEmpty());
            lockClients.add(lockClient);
            writers.add(started(lockClient, "lock client of " + node));
            Watcher watcher = new Watcher(node, keys.prefix(), revision, history);
            watchers.add(watcher);
            watcherThreads.add(started(watcher, "watcher of " + node));
        }
    }

    private static Thread started(Runnable work, String name) {
        Thread thread = new Thread(work, name);
        thread.start();
        return thread;
    }

    /** Lets the clients of the given nodes only read. All other clients read and write. */
    void readOnly(Collection<TestNode> nodes) {
        readOnly = Set.copyOf(nodes);
    }

    /** Stops all clients that write, and waits for their last call. */
    void stopWriting() {
        clients.forEach(Client::stop);
        lockClients.forEach(LockClient::stop);
        join(writers);
    }

    List<LockInterval> lockIntervals() {
        return lockClients.stream()
                .flatMap(lockClient -> lockClient.intervals().stream())
                .toList();
    }

    /**
     * Waits until the watchers of the given nodes have reached a revision, stops them, and returns their changes by
     * node name.
     */
    Map<String, List<Watcher.Change>> watchedChanges(List<TestNode> nodes, long revision) throws InterruptedException {
        List<Watcher> selected = watchers.stream()
                .filter(watcher -> nodes.contains(watcher.node()))
                .toList();
        for (Watcher watcher : selected) {
            Await.until(
                    "the watcher of " + watcher.node() + " has received all changes",
                    () -> watcher.position() >= revision);
        }
        close();
        Map<String, List<Watcher.Change>> changes = new LinkedHashMap<>();
        selected.forEach(watcher -> changes.put(watcher.node().name(), watcher.changes()));
        return changes;
    }

    @Override
    public void close() {
        stopWriting();
        watchers.forEach(Watcher::stop);
        join(watcherThreads);
    }

    private static void join(List<Thread> threads) {
        try {
            for (Thread thread : threads) {
                thread.join();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
