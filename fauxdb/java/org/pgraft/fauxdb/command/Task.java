package org.pgraft.fauxdb.command;

import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.pgraft.fauxdb.command.Dispatcher.Result;

/**
 * A command that waits for its execution.
 *
 * @param queue for the attempts that it makes alone
 * @param abandoned whether its client has disconnected. A write must not start then, because it could undo a newer one
 * @param answer computes the result and sends it. It must be called exactly once, and does not throw
 */
public record Task(
        Client client,
        Request request,
        Operation operation,
        Executor queue,
        BooleanSupplier abandoned,
        Consumer<Supplier<Result>> answer) {
    /** Executes the command alone, in this thread. */
    public void run(Dispatcher dispatcher) {
        // A canceled read must start and fail, because that ends its cursor or its transaction.
        answer.accept(
                () -> dispatcher.execute(client, request, () -> abandoned.getAsBoolean() && !operation.disconnected()));
    }
}
