package org.pgraft.fauxdb.cancel;

import de.bwaldvogel.mongo.exception.MongoServerError;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.pgraft.fauxdb.bson.Code;

/**
 * Ends a command early, for example after a disconnect, a {@code killOp} or its time limit. A loop that can be long
 * calls {@link #check}, and a wait uses {@link #onCancel}.
 *
 * <p>It belongs to the thread while that executes the command. It cannot be an argument, because the pipeline of a
 * cursor serves several commands. Thread-safe; no method blocks by itself.
 */
public final class Cancellation {
    /** The error of a canceled command. It concerns the whole command, and each further check throws it again. */
    public static final class Canceled extends MongoServerError {
        private static final long serialVersionUID = 1;

        private Canceled(MongoServerError reason) {
            super(reason.getCode(), reason.getCodeName(), reason.getMessageWithoutErrorCode());
        }
    }

    private static final ThreadLocal<Cancellation> CURRENT = ThreadLocal.withInitial(Cancellation::new);

    private final AtomicReference<MongoServerError> reason = new AtomicReference<>();
    /** The result false stops the timers. */
    private final CompletableFuture<Boolean> expired = new CompletableFuture<>();

    private volatile Runnable wake = () -> {};

    /** That of the command which this thread executes. Outside a command, nothing cancels it. */
    public static Cancellation current() {
        return CURRENT.get();
    }

    /** Throws {@link Canceled} if the command of this thread was canceled. */
    public static void check() {
        MongoServerError error = current().reason();
        if (error != null) {
            throw new Canceled(error);
        }
    }

    /** Runs a step that must not be interrupted, such as a commit. */
    public static <T> T ignoring(Supplier<T> step) {
        return new Cancellation().call(step);
    }

    /** Runs a step of the command in this thread. */
    public <T> T call(Supplier<T> step) {
        Cancellation outer = current();
        CURRENT.set(this);
        try {
            return step.get();
        } finally {
            CURRENT.set(outer);
        }
    }

    /** The same without a result. */
    public void run(Runnable step) {
        call(() -> {
            step.run();
            return null;
        });
    }

    /** Cancels the command. It fails with the first such error. */
    public void cancel(MongoServerError error) {
        if (reason.compareAndSet(null, error)) {
            wake.run();
        }
    }

    /** Null unless the command was canceled. */
    public MongoServerError reason() {
        return reason.get();
    }

    public boolean isCanceled() {
        return reason() != null;
    }

    /**
     * Says how to end the next wait of the command, and replaces the action for its previous wait.
     *
     * @param action must not block. It can run at once, twice, or after the wait has ended
     */
    public void onCancel(Runnable action) {
        wake = action;
        if (isCanceled()) {
            action.run();
        }
    }

    /** Cancels the command after so many milliseconds. An earlier limit remains. */
    public void limitTime(long millis) {
        expired.copy().completeOnTimeout(true, millis, TimeUnit.MILLISECONDS).thenAccept(late -> {
            if (late) {
                cancel(Code.MaxTimeMSExpired.error("operation exceeded time limit"));
            }
        });
    }

    /** Stops the timers, at the end of the command. */
    public void end() {
        expired.complete(false);
    }
}
