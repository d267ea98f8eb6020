package org.pgraft.fauxdb.storage;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.IntConsumer;

/**
 * One transaction for the deferred writes of several commands. Equal statements are sent together, without waiting for
 * the result of each. The methods throw {@link SqlFailure}. Not thread-safe.
 */
public final class SharedCommit {
    private record Deferred(int command, Sql write, Sql record) {}

    private final Work work;
    private final Map<String, List<Deferred>> byText = new LinkedHashMap<>();
    /** Those of the commands that have succeeded. */
    private final List<Sql> records = new ArrayList<>();

    /** Starts the transaction, with a time limit for each statement. */
    public SharedCommit(Work work, Duration limit) {
        this.work = work;
        work.begin();
        // Each write must satisfy the constraints by itself, and within the time limit.
        work.run("SET CONSTRAINTS ALL IMMEDIATE; SET LOCAL statement_timeout = " + limit.toMillis());
    }

    /**
     * Adds the write that a command has deferred, if there is one.
     *
     * @param record as for {@link Work#commit}
     */
    public void addDeferred(int command, Sql record) {
        Sql write = work.takeDeferred();
        if (write == null) {
            records.add(record);
        } else {
            byText.computeIfAbsent(write.text(), text -> new ArrayList<>()).add(new Deferred(command, write, record));
        }
    }

    /** Executes the writes, and reports each command whose row has changed since it was read. It has no effect. */
    public void write(IntConsumer conflict) {
        // The last command can have failed after it has deferred its write.
        work.takeDeferred();
        for (List<Deferred> equal : byText.values()) {
            int[] rows = work.executeAll(equal.stream().map(Deferred::write).toList());
            for (int i = 0; i < rows.length; i++) {
                if (rows[i] != 0) {
                    records.add(equal.get(i).record);
                } else {
                    conflict.accept(equal.get(i).command);
                }
            }
        }
    }

    /** Returns false if PostgreSQL has refused the transaction. After an exception, its outcome is unknown. */
    public boolean commit() {
        List<Sql> calls = new ArrayList<>(records);
        calls.removeIf(Objects::isNull);
        // The commit must have no time limit; see Work.commit().
        calls.add(Sql.of("pg_catalog.set_config('statement_timeout', '0', true)"));
        try {
            return work.commit(Sql.join(", ", calls));
        } catch (SqlFailure e) {
            if (e.hasRolledBack()) {
                return false;
            }
            throw e;
        }
    }
}
