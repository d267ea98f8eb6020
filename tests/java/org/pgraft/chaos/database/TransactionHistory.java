package org.pgraft.chaos.database;

import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.pgraft.chaos.Calls;
import org.pgraft.chaos.Operation.Outcome;

/** The transactions of all clients in one round. Thread-safe. */
final class TransactionHistory implements Calls {
    private final Queue<Transaction> transactions = new ConcurrentLinkedQueue<>();
    private final Queue<String> unexpectedErrors = new ConcurrentLinkedQueue<>();
    private final AtomicInteger lastNumber = new AtomicInteger();
    private final AtomicInteger writes = new AtomicInteger();
    private final long begin = System.nanoTime();

    int nextNumber() {
        return lastNumber.incrementAndGet();
    }

    void add(Transaction transaction) {
        transactions.add(transaction);
        if (transaction.ok() && transaction.number() > 0) {
            writes.incrementAndGet();
        }
    }

    /** Records an error that no fault explains. */
    void addUnexpectedError(String error) {
        unexpectedErrors.add(error);
    }

    List<String> unexpectedErrors() {
        return List.copyOf(unexpectedErrors);
    }

    /** All transactions, ordered by the time of the last statement. */
    List<Transaction> transactions() {
        return transactions.stream()
                .sorted(Comparator.comparingLong(Transaction::invoked))
                .toList();
    }

    /** Number of acknowledged writes so far. */
    int writes() {
        return writes.get();
    }

    @Override
    public long count(Outcome outcome) {
        return transactions.stream()
                .filter(transaction -> transaction.outcome() == outcome)
                .count();
    }

    /** The longest time between two acknowledged writes, in seconds. */
    double longestGap() {
        long last = 0;
        long longest = 0;
        for (long time : transactions.stream()
                .filter(each -> each.ok() && each.number() > 0)
                .mapToLong(Transaction::returned)
                .sorted()
                .toArray()) {
            longest = last == 0 ? 0 : Math.max(longest, time - last);
            last = time;
        }
        return longest / 1e9;
    }

    @Override
    public String describe() {
        return transactions().stream().map(each -> each.describe(begin)).collect(Collectors.joining("\n", "", "\n"));
    }
}
