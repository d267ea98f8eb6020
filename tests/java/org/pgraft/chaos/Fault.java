package org.pgraft.chaos;

import java.time.Duration;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.pgraft.harness.TestCluster;

/** A fault that can be injected into a cluster. */
public interface Fault {
    String name();

    /** The reason why the fault is not supported on a cluster; empty if it is. */
    default Optional<String> obstacle(TestCluster cluster) {
        return Optional.empty();
    }

    /** Injectors that must be installed in the nodes. */
    default Set<Injector> injectors() {
        return Set.of();
    }

    /** Whether the fault crashes processes with a signal that otherwise indicates a bug. */
    default boolean crashesProcesses() {
        return false;
    }

    /** Tasks that the {@link Operator} can run during the fault. Tasks that would end the fault are excluded. */
    default Set<Operator.Task> allowedTasks() {
        return Set.of(Operator.Task.values());
    }

    /** Duration of the fault. */
    default Duration duration(Random random) {
        return Duration.ofMillis(random.nextInt(2_000, 6_000));
    }

    /** Injects the fault. It is in effect when this method returns. */
    Injection inject(ChaosCluster cluster, Random random) throws Exception;
}
