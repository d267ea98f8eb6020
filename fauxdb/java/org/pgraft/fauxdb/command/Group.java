package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerException;
import io.prometheus.client.Counter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.pgraft.fauxdb.cancel.Cancellation;
import org.pgraft.fauxdb.session.WriteId;
import org.pgraft.fauxdb.storage.Collection;
import org.pgraft.fauxdb.storage.SharedCommit;
import org.pgraft.fauxdb.storage.Work;
import org.slf4j.LoggerFactory;

/**
 * Executes small commands of one kind together. One query reads their documents, and their writes have a
 * {@link SharedCommit}. Only the usual case is handled here. A command with an error or a conflict changes nothing, and
 * runs again alone. So no client gets the error of another one. If a command is canceled before the commit, all run
 * alone.
 *
 * <p>One worker thread uses an instance.
 */
final class Group {
    /** A lock or a slow trigger must not hold up the commands for other documents for long. */
    static final Duration TIME_LIMIT = Duration.ofMillis(100);

    private static final Counter GROUPED = Counter.build(
                    "fauxdb_grouped_commands_total", "Commands that ran in a group.")
            .register();

    /**
     * @param remaining the commands that have no answer and no effect
     * @param workNanos without the waits for the connection and the commit
     */
    record Outcome(int answered, List<SmallCommand> remaining, long workNanos) {}

    private final Services services;
    private final Dispatcher dispatcher;
    private final SmallCommand.Kind kind;
    private final List<SmallCommand> commands;
    /** For each command; null if it must run alone. */
    private final Document[] replies;

    private long workNanos;

    Group(Services services, Dispatcher dispatcher, SmallCommand.Kind kind, List<SmallCommand> commands) {
        this.services = services;
        this.dispatcher = dispatcher;
        this.kind = kind;
        this.commands = commands;
        replies = new Document[commands.size()];
    }

    /** Answers all commands except the remaining ones. Does not throw. */
    Outcome run() {
        Cancellation cancellation = new Cancellation();
        commands.forEach(command -> command.task().operation().join(cancellation));
        return cancellation.call(this::runTogether);
    }

    private Outcome runTogether() {
        Dispatcher.Start start = dispatcher.start();
        boolean committing = false;
        try (Work work = services.postgres().open(kind.user())) {
            SharedCommit shared = kind.writes() ? new SharedCommit(work, TIME_LIMIT) : null;
            execute(work, shared);
            committing = shared != null;
            if (committing && !shared.commit()) {
                return new Outcome(0, commands, workNanos);
            }
        } catch (RuntimeException | Error e) {
            if (committing) {
                // The outcome is unknown, so only the drivers may repeat these writes.
                return answer(start, reply -> {
                    throw e;
                });
            }
            LoggerFactory.getLogger(Group.class).debug("the commands of a group run alone", e);
            return new Outcome(0, commands, workNanos);
        }
        return answer(start, reply -> reply.append("ok", 1.0));
    }

    private Outcome answer(Dispatcher.Start start, UnaryOperator<Document> result) {
        List<SmallCommand> remaining = new ArrayList<>();
        for (int i = 0; i < replies.length; i++) {
            Task task = commands.get(i).task();
            Document reply = replies[i];
            if (reply == null) {
                remaining.add(commands.get(i));
            } else {
                GROUPED.inc();
                task.answer()
                        .accept(() ->
                                dispatcher.complete(task.client(), task.request(), start, () -> result.apply(reply)));
            }
        }
        return new Outcome(replies.length - remaining.size(), remaining, workNanos);
    }

    /** @param shared null for finds */
    private void execute(Work work, SharedCommit shared) {
        long begun = System.nanoTime();
        try {
            Collection collection = services.catalog().find(work, kind.namespace());
            List<Object> values = commands.stream()
                    .map(SmallCommand::value)
                    .filter(Objects::nonNull)
                    .toList();
            if (collection == null || !collection.readAhead(kind.field(), values)) {
                return;
            }
            for (int i = 0; i < replies.length && System.nanoTime() - begun < TIME_LIMIT.toNanos(); i++) {
                replies[i] = attempt(i, work, shared);
            }
            if (shared != null) {
                shared.write(conflict -> replies[conflict] = null);
            }
        } finally {
            workNanos = System.nanoTime() - begun;
        }
    }

    /** Returns the reply of a command, whose write is deferred; null if it must run alone. */
    private Document attempt(int position, Work work, SharedCommit shared) {
        Task task = commands.get(position).task();
        Request request = task.request();
        Call call = new Call(services, task.client(), request, work, kind.writes());
        try {
            Commands.Command command = Commands.of(request);
            if (task.abandoned().getAsBoolean()
                    || dispatcher.hasLostAccess(task.client())
                    || dispatcher.admit(task.client(), request, command) != null) {
                return null;
            }
            if (shared == null) {
                return command.run().apply(call);
            }
            WriteId id =
                    request.body().containsKey("txnNumber") ? SessionCommands.writeId(task.client(), request) : null;
            if (id != null && services.transactions().isOpenInSession(id)) {
                return null;
            }
            work.deferWrite();
            Document reply = command.run().apply(call);
            shared.addDeferred(position, id == null ? null : id.record(reply));
            return reply;
        } catch (MongoServerException e) {
            return null;
        }
    }
}
