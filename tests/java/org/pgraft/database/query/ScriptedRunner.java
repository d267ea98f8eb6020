package org.pgraft.database.query;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/** Answers each query at once, with the result for its database. */
public final class ScriptedRunner implements QueryRunner {
    public final Map<String, Result> results = new HashMap<>();
    public final List<String> visited = new ArrayList<>();
    long nanos;

    @Override
    public void start(Query query) {
        visited.add(query.database());
    }

    @Override
    public Optional<Result> result() {
        return Optional.ofNullable(results.get(visited.getLast()));
    }

    /** Calls a tick ten times for each second, with the time. */
    public void run(int seconds, LongConsumer tick) {
        for (int i = 0; i < 10 * seconds; i++) {
            nanos += TimeUnit.MILLISECONDS.toNanos(100);
            tick.accept(nanos);
        }
    }
}
