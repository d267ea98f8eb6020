package org.pgraft.chaos;

import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.pgraft.faults.JvmAgent;
import org.pgraft.harness.Await;
import org.pgraft.harness.TestNode;

/**
 * Throws an error in a thread of a node's JVM, at whatever point the thread is. Each kind of thread is selected once
 * before any is selected again.
 */
final class ThreadCrash implements Fault {
    /** A thread of the JVM that waits in native code, where no error can be thrown. */
    private static final String UNREACHABLE = "Notification Thread";

    private final Set<String> selectedKinds = new HashSet<>();

    @Override
    public String name() {
        return "thread_crash";
    }

    @Override
    public Set<Injector> injectors() {
        return Set.of(Injector.JVM_AGENT);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        TestNode node = cluster.randomNode(random);
        JvmAgent agent = cluster.agent(node);
        WorkerCheck workerCheck = WorkerCheck.start(cluster, node);
        String thread = pick(
                agent.threads().stream()
                        .filter(name -> !name.equals(UNREACHABLE))
                        .toList(),
                random);
        // a pool thread may have exited in the meantime
        boolean exists = agent.throwErrorIn(thread);
        return new Injection() {
            @Override
            public void heal() throws Exception {
                if (exists) {
                    // if the error ends the worker immediately, the agent reports nothing
                    Await.until("the error is thrown in thread " + thread + " of " + node, () -> {
                        connect(node);
                        return agent.thrownError().isPresent() || workerCheck.workerRestarted();
                    });
                }
            }

            @Override
            public String description() {
                return "error in thread " + thread + " of " + node;
            }

            @Override
            public String verify() throws Exception {
                Injection.require(exists, "thread " + thread + " of " + node + " does not exist");
                String error = agent.thrownError().orElse("thrown " + thread);
                return node + ": error " + error + "; " + workerCheck.verify();
            }
        };
    }

    /** A thread that waits for connections throws the error when a connection arrives. */
    private static void connect(TestNode node) {
        node.host()
                .run(
                        "bash",
                        "-c",
                        "exec 3<>/dev/tcp/" + node.host().address() + "/"
                                + node.host().raftPort());
    }

    /** Selects a thread of a new kind, if there is one. */
    private String pick(List<String> threads, Random random) {
        List<String> left = threads.stream()
                .filter(thread -> !selectedKinds.contains(kind(thread)))
                .toList();
        if (left.isEmpty()) {
            selectedKinds.clear();
            left = threads;
        }
        String thread = left.get(random.nextInt(left.size()));
        selectedKinds.add(kind(thread));
        return thread;
    }

    /** The thread name without numbers and group ids. */
    private static String kind(String thread) {
        return thread.replaceAll("@group-\\w+", "").replaceAll("\\d+", "N");
    }
}
