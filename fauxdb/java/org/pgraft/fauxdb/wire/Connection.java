package org.pgraft.fauxdb.wire;

import de.bwaldvogel.mongo.bson.Document;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.command.Client;
import org.pgraft.fauxdb.command.Dispatcher.Lane;
import org.pgraft.fauxdb.command.Dispatcher.Result;
import org.pgraft.fauxdb.command.Dispatcher.Retry;
import org.pgraft.fauxdb.command.Operation;
import org.pgraft.fauxdb.command.Replies;
import org.pgraft.fauxdb.command.Request;
import org.pgraft.fauxdb.command.Task;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One connection of a client. It reads a message, lets a worker execute it, writes the reply, and only then reads the
 * next one. So a client can hold one message and one reply in memory, and only for a limited time.
 *
 * <p>It keeps reading until bytes of a further message arrive. So it notices the disconnect of a client that waits for
 * a reply, but only after all earlier messages. That is necessary for writes without a reply.
 *
 * <p>All fields but {@link #operation} belong to the event loop. Only the methods from {@link #parse} to
 * {@link #execute} may run in other threads.
 */
final class Connection extends ChannelInboundHandlerAdapter {
    private static final Logger LOG = LoggerFactory.getLogger(Connection.class);
    private static final int TRANSFER_SECONDS = 30;
    private static final int RETRY_MILLIS = 20;

    private final Server server;
    private final Client client;
    private final Deque<ByteBuf> received = new ArrayDeque<>();
    private final ByteBuf header = Unpooled.buffer(Message.HEADER, Message.HEADER);
    private ChannelHandlerContext context;
    /** The message that is being received. */
    private ByteBuf message;
    /** Whether a command is running, or its message waits for memory. */
    private boolean busy;

    private boolean closed;
    private Future<?> timeout;
    /** The wait for the write concern of the current command; otherwise null. */
    private Future<?> replication;

    /** The current command until its reply is complete; otherwise null. */
    private volatile Operation operation;

    private int lastId;

    Connection(Server server, Client client) {
        this.server = server;
        this.client = client;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext added) {
        context = added;
    }

    @Override
    public void channelRead(ChannelHandlerContext ignored, Object data) {
        received.add((ByteBuf) data);
        proceed();
    }

    private void proceed() {
        while (!busy && !closed && !received.isEmpty() && (message == null || message.isWritable() || grow())) {
            ByteBuf target = message == null ? header : message;
            target.writeBytes(
                    received.peek(),
                    Math.min(target.writableBytes(), received.peek().readableBytes()));
            if (!received.peek().isReadable()) {
                received.poll().release();
            }
            if (message == null && !header.isWritable()) {
                startMessage();
            } else if (message != null && message.writerIndex() == message.maxCapacity()) {
                Message complete = new Message(message.array());
                message = null;
                header.clear();
                cancelTimeout();
                busy = true;
                server.commands.incrementAndGet();
                server.executor(client, complete.bytes().length > Budget.SMALL ? Lane.HAS_CONNECTION : Lane.IMMEDIATE)
                        .execute(() -> parse(complete));
            }
        }
        if (closed) {
            discardInput();
        }
        context.channel().config().setAutoRead(received.isEmpty() && !closed);
    }

    private void startMessage() {
        int length = header.getIntLE(0);
        if (!Message.isValidHeader(length, header.getIntLE(12))
                || (length > Budget.SMALL && !server.allowsLargeMessages(client))) {
            close("invalid message header, or a large message before the login");
        } else {
            message = Unpooled.buffer(Math.min(length, Budget.SMALL), length).writeBytes(header, 0, Message.HEADER);
            limitTransfer(length);
        }
    }

    /** The buffer grows with the bytes that have arrived. The length in a header alone reserves nothing. */
    private boolean grow() {
        int capacity = Math.min(4 * message.capacity(), message.maxCapacity());
        busy = !server.requests.reserve(this, capacity);
        if (busy) {
            context.executor().schedule(this::resume, RETRY_MILLIS, TimeUnit.MILLISECONDS);
        } else {
            message.capacity(capacity);
        }
        return !busy;
    }

    private void resume() {
        busy = false;
        proceed();
    }

    private void limitTransfer(int length) {
        if (length > Budget.SMALL) {
            timeout = context.executor()
                    .schedule(
                            () -> close("message took more than " + TRANSFER_SECONDS + " seconds"),
                            TRANSFER_SECONDS,
                            TimeUnit.SECONDS);
        }
    }

    private void cancelTimeout() {
        if (timeout != null) {
            timeout.cancel(false);
            timeout = null;
        }
    }

    private void parse(Message complete) {
        try {
            submit(complete, complete.parse(), complete.id());
        } catch (RuntimeException | Error e) {
            refuse(complete, e);
        }
    }

    private void refuse(Message complete, Throwable cause) {
        Document failure = Replies.failure(cause);
        byte[] reply = Bson.encode(
                complete.isLegacyFind() ? new Document("$err", failure.get("errmsg")).appendAll(failure) : failure);
        context.executor().execute(() -> send(complete, complete.id(), reply, null));
    }

    private void submit(Message complete, Request request, int responseTo) {
        operation = server.activity.begin(client, request);
        when(server.dispatcher.ready(client, request), complete, () -> schedule(complete, request, responseTo));
    }

    /** Runs an action when a future completes, or when the command is canceled. */
    private void when(CompletableFuture<Void> ready, Message complete, Runnable action) {
        operation.await(ready).thenRun(action).exceptionally(wrapped -> {
            refuse(complete, wrapped.getCause());
            return null;
        });
    }

    private void schedule(Message complete, Request request, int responseTo) {
        Lane lane = server.dispatcher.lane(client, request);
        server.activity.count(request);
        Task task = task(complete, request, responseTo, lane);
        if (complete.bytes().length > Budget.SMALL || !server.groups.offer(task, server.executor(client, lane))) {
            task.queue().execute(() -> task.run(server.dispatcher));
        }
    }

    private Task task(Message complete, Request request, int responseTo, Lane lane) {
        Operation current = operation;
        return new Task(
                client,
                request,
                current,
                server.executor(client, lane, current),
                () -> complete.expectsReply() && !context.channel().isActive(),
                command -> current.run(() -> execute(complete, request, responseTo, command)));
    }

    private void execute(Message complete, Request request, int responseTo, Supplier<Result> command) {
        byte[] encoded = null;
        Request next = null;
        CompletableFuture<Document> concern = null;
        boolean repeated = false;
        try {
            Result result = command.get();
            Retry retry = result.retry();
            if (retry != null) {
                Task task = task(complete, request, responseTo, retry.lane());
                Runnable attempt = () -> task.answer().accept(retry.attempt());
                when(retry.ready(), complete, () -> task.queue().execute(attempt));
                repeated = true;
            }
            Document reply = result.reply();
            concern = result.concern();
            encoded = reply == null ? null : Bson.encode(reply);
            if (reply != null
                    && request.isHello()
                    && complete.allowsStream()
                    && complete.expectsReply()
                    && request.body().get("maxAwaitTimeMS") instanceof Number
                    && reply.containsKey("topologyVersion")) {
                next = new Request(
                        new Document(request.body()).append("topologyVersion", reply.get("topologyVersion")),
                        request.sequences());
            }
        } catch (RuntimeException | Error e) {
            encoded = Bson.encode(Replies.failure(e));
        } finally {
            byte[] reply = encoded;
            Request following = next;
            CompletableFuture<Document> pending = concern;
            if (!repeated) {
                context.executor()
                        .execute(
                                pending == null
                                        ? () -> send(complete, responseTo, reply, following)
                                        : () -> hold(complete.withoutSections(), reply, pending));
            }
        }
    }

    /**
     * Sends a reply when the wait for its write concern has ended. That can take forever, so it must not keep memory
     * that other commands need.
     */
    private void hold(Message head, byte[] reply, CompletableFuture<Document> concern) {
        server.requests.release(this);
        if (!server.heldReplies.reserve(this, reply.length)) {
            close("too many large replies are waiting for standbys");
        }
        replication = concern;
        operation.awaitConcern(concern);
        if (closed || !head.expectsReply()) {
            concern.cancel(false);
        }
        concern.thenApplyAsync(
                        fields -> fields.isEmpty()
                                ? reply
                                : Bson.encode(Bson.decode(reply).appendAll(fields)),
                        context.executor())
                .whenCompleteAsync(
                        (complete, failure) -> {
                            replication = null;
                            server.heldReplies.release(this);
                            send(head, head.id(), head.expectsReply() ? complete : reply, null);
                        },
                        context.executor());
    }

    /**
     * @param reply null to close the connection
     * @param next the request to execute afterwards, for a stream of replies; otherwise null
     */
    private void send(Message complete, int responseTo, byte[] reply, Request next) {
        if (operation != null) {
            server.activity.end(operation);
            operation = null;
        }
        if (reply != null && !complete.expectsReply()) {
            finish();
        } else if (reply == null) {
            context.close();
            finish();
        } else if (!server.replies.reserve(this, reply.length)) {
            close("too many large replies are waiting for their clients");
            finish();
        } else {
            int id = ++lastId;
            limitTransfer(reply.length);
            context.writeAndFlush(Unpooled.wrappedBuffer(
                            complete.replyHeader(id, responseTo, next != null, reply.length), reply))
                    .addListener(written -> {
                        cancelTimeout();
                        server.replies.release(this);
                        if (!written.isSuccess()) {
                            context.close();
                        }
                        if (next != null && written.isSuccess()) {
                            submit(complete, next, id);
                        } else {
                            finish();
                        }
                    });
        }
    }

    private void finish() {
        server.commands.decrementAndGet();
        server.requests.release(this);
        resume();
    }

    private void close(String reason) {
        if (!closed) {
            closed = true;
            LOG.info("closing the connection from {}: {}", context.channel().remoteAddress(), reason);
        }
        context.close();
    }

    private void discardInput() {
        received.forEach(ByteBuf::release);
        received.clear();
        if (message != null) {
            server.requests.release(this);
            message = null;
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext ignored) {
        closed = true;
        if (operation != null) {
            operation.disconnected();
        }
        if (replication != null) {
            replication.cancel(false);
        }
        cancelTimeout();
        discardInput();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ignored, Throwable cause) {
        if (cause instanceof IOException) {
            context.close();
        } else {
            close(cause.toString());
        }
    }
}
