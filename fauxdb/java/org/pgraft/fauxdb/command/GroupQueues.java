package org.pgraft.fauxdb.command;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;

/**
 * Collects concurrent small commands of the same kind, so that each {@link Group} needs only one thread, connection and
 * commit. Up to {@code group_threshold} commands run alone. Further ones wait for the group before them, and never for
 * a timer.
 *
 * <p>Thread-safe. The monitor guards all queues, and nothing blocks while it is held.
 */
public final class GroupQueues {
    /** A full group does not wait for the one before it, so that groups use several cores. */
    private static final int GROUP_SIZE = 16;

    /** The commands of one kind. It exists while there are any. */
    private static final class Queue {
        final SmallCommand.Kind kind;
        final Executor workers;
        final List<SmallCommand> waiting = new ArrayList<>();
        final GroupBackoff backoff = new GroupBackoff(System.nanoTime());
        /** The commands that wait or run. */
        int commands;
        /** The groups that run, or wait for a thread. */
        int groups;
        /** Whether a group has not taken its commands yet. */
        boolean starting;
        /** When the last group was started. */
        long startNanos;

        Queue(SmallCommand.Kind kind, Executor workers) {
            this.kind = kind;
            this.workers = workers;
        }
    }

    private final Services services;
    private final Dispatcher dispatcher;
    private final Map<SmallCommand.Kind, Queue> queues = new HashMap<>();

    public GroupQueues(Services services, Dispatcher dispatcher) {
        this.services = services;
        this.dispatcher = dispatcher;
    }

    /**
     * Takes over a task if it is a {@link SmallCommand}, and otherwise returns false. Does not block.
     *
     * @param task from a short message
     * @param workers the threads of its user
     */
    public boolean offer(Task task, Executor workers) {
        boolean admitted = task.client().isLoggedIn() || !services.settings().authentication();
        SmallCommand command = admitted && !services.failPoints().isAnyActive() ? SmallCommand.of(task) : null;
        if (command != null) {
            add(command, workers);
        }
        return command != null;
    }

    private synchronized void add(SmallCommand command, Executor workers) {
        Queue queue = queues.computeIfAbsent(command.kind(), kind -> new Queue(kind, workers));
        queue.commands++;
        if (queue.commands <= services.settings().groupThreshold() || queue.backoff.isActive(System.nanoTime())) {
            runAlone(queue, command);
        } else {
            queue.waiting.add(command);
            startGroup(queue);
        }
    }

    private void runAlone(Queue queue, SmallCommand command) {
        command.task().queue().execute(() -> {
            try {
                command.task().run(dispatcher);
            } finally {
                finished(queue, 1);
            }
        });
    }

    private synchronized void finished(Queue queue, int commands) {
        queue.commands -= commands;
        if (queue.commands == 0) {
            queues.remove(queue.kind, queue);
        }
    }

    private void startGroup(Queue queue) {
        // A group that hangs must not hold up the next one.
        boolean free = queue.groups == 0 || System.nanoTime() - queue.startNanos > Group.TIME_LIMIT.toNanos();
        if (!queue.starting && queue.waiting.size() >= (free ? 1 : GROUP_SIZE)) {
            queue.starting = true;
            queue.startNanos = System.nanoTime();
            queue.groups++;
            queue.workers.execute(
                    () -> groupEnded(queue, new Group(services, dispatcher, queue.kind, take(queue)).run()));
        }
    }

    private synchronized List<SmallCommand> take(Queue queue) {
        List<SmallCommand> first = queue.waiting.subList(0, Math.min(queue.waiting.size(), GROUP_SIZE));
        List<SmallCommand> taken = List.copyOf(first);
        first.clear();
        queue.starting = false;
        startGroup(queue);
        return taken;
    }

    private synchronized void groupEnded(Queue queue, Group.Outcome outcome) {
        long now = System.nanoTime();
        queue.groups--;
        queue.backoff.groupEnded(outcome.answered(), outcome.remaining().size(), outcome.workNanos(), now);
        outcome.remaining().forEach(command -> runAlone(queue, command));
        if (queue.backoff.isActive(now) && !queue.starting) {
            queue.waiting.forEach(command -> runAlone(queue, command));
            queue.waiting.clear();
        }
        finished(queue, outcome.answered());
        startGroup(queue);
    }
}
