package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.time.Duration;
import java.util.Map;
import java.util.function.Supplier;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.storage.SqlFailure;
import org.pgraft.fauxdb.storage.Work;

/**
 * An update or a delete that commits in parts, so that it holds no lock, thread or connection for long.
 *
 * <p>Each attempt is one part. It throws an error that can be repeated only while it has written nothing. Later, such
 * an error just ends the part, and the next part meets it in its first step. So a repetition always continues after the
 * last commit, and the command waits without locks. Not thread-safe.
 */
final class Parts {
    /** No further step starts after this time. Other writes wait longer than this before they give up. */
    private static final Duration LENGTH = Duration.ofMillis(50);

    /** Replacements for the codes which tell a client that a command has had no effect, or can be repeated. */
    private static final Map<Integer, Code> AFTER_COMMIT = Map.of(
            Code.NotWritablePrimary.number(), Code.InterruptedDueToReplStateChange,
            Code.NotPrimaryOrSecondary.number(), Code.InterruptedDueToReplStateChange,
            Code.WriteConflict.number(), Code.Interrupted,
            Code.ExceededTimeLimit.number(), Code.Interrupted);

    /** Ends an attempt that has committed a part, but not the last one. */
    static final class Unfinished extends RuntimeException {
        private static final long serialVersionUID = 1;

        Unfinished() {
            super(null, null, false, false);
        }
    }

    private final Statements statements;

    /** Whether the open transaction has the result of a step. */
    private boolean uncommitted;

    /** Whether the last attempt has thrown an error. */
    private boolean repeated;

    private boolean begun;
    private int committed;

    Parts(Request request) {
        statements = new Statements(request);
    }

    /** Whether a part has ended. */
    boolean hasBegun() {
        return begun;
    }

    /** Whether a part has committed a change. */
    boolean hasChangedDocuments() {
        return committed > 0;
    }

    /**
     * Runs and commits the next part, and returns the reply after the last one.
     *
     * @throws Unfinished after an earlier one
     */
    Document run(Call call, Duration lockWait) {
        // A repeated attempt has another limit for locks, and one of few threads. It needs them only for one step.
        long end = System.nanoTime() + (repeated ? 0 : LENGTH.toNanos());
        repeated = true;
        Statements.Guard guard = new Statements.Guard() {
            @Override
            public <T> T run(Supplier<T> step) {
                return guarded(call.work(), lockWait, step);
            }
        };
        try {
            do {
                statements.step(call, guard);
            } while (!statements.isDone() && System.nanoTime() - end < 0);
        } catch (SqlFailure e) {
            if (!uncommitted || !(e.isConflict() || e.isCanceled() || e.firstArray() != null)) {
                throw unrepeatable(e);
            }
        }
        commit(call.work());
        if (!statements.isDone()) {
            throw new Unfinished();
        }
        return statements.reply();
    }

    /** The first step of a transaction needs no savepoint. */
    private <T> T guarded(Work work, Duration lockWait, Supplier<T> step) {
        if (uncommitted) {
            return work.undoOnError(step);
        }
        work.rollback();
        work.beginPart(lockWait);
        T result = step.get();
        uncommitted = true;
        return result;
    }

    /** The statements count the steps that are now lost, so {@link Execution} must not repeat the attempt. */
    private RuntimeException unrepeatable(SqlFailure e) {
        return uncommitted && !e.lostConnection() ? e.toError() : e;
    }

    private void commit(Work work) {
        try {
            if (uncommitted) {
                work.commit(null);
            }
        } catch (SqlFailure e) {
            throw unrepeatable(e);
        }
        uncommitted = false;
        repeated = false;
        begun = true;
        committed = statements.changed();
    }

    /**
     * Ends the command. If it has failed, its reply then says how much it has committed.
     *
     * @param reply may be null
     */
    void end(Document reply) {
        statements.close();
        if (hasChangedDocuments() && reply != null && reply.get("code") instanceof Integer number) {
            Code code = AFTER_COMMIT.get(number);
            if (code != null) {
                reply.append("code", code.number()).append("codeName", code.name());
            }
            reply.put(
                    "errmsg",
                    reply.get("errmsg") + "; the command has already committed the changes of at least " + committed
                            + " documents, and does not undo them");
        }
    }
}
