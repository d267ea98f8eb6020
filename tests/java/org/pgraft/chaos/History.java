package org.pgraft.chaos;

import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Collectors;

/** The calls of all clients in one round. Thread-safe. */
public final class History implements Calls {
    private final Queue<Operation> operations = new ConcurrentLinkedQueue<>();
    private final Queue<String> unexpectedErrors = new ConcurrentLinkedQueue<>();

    void add(Operation operation) {
        operations.add(operation);
    }

    /** Records an error that no fault explains. */
    void addUnexpectedError(String error) {
        unexpectedErrors.add(error);
    }

    /** All operations, ordered by the time of the call. */
    List<Operation> operations() {
        return operations.stream()
                .sorted(Comparator.comparingLong(Operation::invoked))
                .toList();
    }

    List<String> unexpectedErrors() {
        return List.copyOf(unexpectedErrors);
    }

    @Override
    public long count(Operation.Outcome outcome) {
        return operations.stream()
                .filter(operation -> operation.outcome() == outcome)
                .count();
    }

    @Override
    public String describe() {
        List<Operation> sorted = operations();
        long beginning = sorted.isEmpty() ? 0 : sorted.get(0).invoked();
        return sorted.stream()
                .map(operation -> operation.describe(beginning))
                .collect(Collectors.joining("\n", "", "\n"));
    }
}
