package org.pgraft.worker.shmem;

import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.worker.shmem.Headers.PgraftShared;
import org.pgraft.worker.shmem.Headers.PgraftSlot;
import org.pgraft.worker.shmem.Headers.PgraftSlotState;

/**
 * The worker's side of the request slots in shared memory. {@code native/shmem/request.c} describes the protocol. The
 * worker changes READY to TAKEN when it takes a request, TAKEN to DONE when it has written the response, and ABANDONED
 * to FREE when the session no longer waits. UNATTENDED marks a request for which no session waits from the start.
 *
 * <p>Threads: the worker's main thread calls {@link #takeReady}. Threads of the engine write the responses, each to a
 * different slot. There are no locks.
 *
 * @param wakeSession wakes the session with an index in PostgreSQL's process array
 */
public record SlotTable(SharedMemory memory, SharedLayout layout, IntConsumer wakeSession) {
    /** Carries out requests. */
    @FunctionalInterface
    public interface Handler {
        /**
         * @param request a copy of the encoded request
         * @param deadlineNanos when the session stops waiting, on the boot clock
         * @return the encoded response; completes normally
         */
        CompletableFuture<ByteBuffer> handle(ByteBuffer request, long deadlineNanos);
    }

    private static final int READY = PgraftSlotState.READY.ordinal();
    private static final int TAKEN = PgraftSlotState.TAKEN.ordinal();
    private static final int DONE = PgraftSlotState.DONE.ordinal();
    private static final int ABANDONED = PgraftSlotState.ABANDONED.ordinal();
    private static final int UNATTENDED = PgraftSlotState.UNATTENDED.ordinal();
    private static final int FREE = PgraftSlotState.FREE.ordinal();
    private static final long STATE_MASK = 0xFF;

    /** Takes all new requests and passes them to the handler. */
    public void takeReady(Handler handler) {
        for (int word = 0; word * Long.SIZE < layout.slots(); word++) {
            final int offset = PgraftShared.READY + word * Long.BYTES;
            if (memory.read(offset) == 0) {
                continue;
            }
            for (long bits = memory.getAndClear(offset); bits != 0; bits &= bits - 1) {
                take(word * Long.SIZE + Long.numberOfTrailingZeros(bits), handler);
            }
        }
    }

    private void take(int number, Handler handler) {
        final int slot = layout.firstSlot() + number * PgraftSlot.SIZEOF;
        final long ready = memory.read(slot + PgraftSlot.WORD);
        final long state = ready & STATE_MASK;
        // The bit stays set if a session withdraws its request.
        if (state != READY && state != UNATTENDED) {
            return;
        }
        if (!memory.compareAndSet(
                slot + PgraftSlot.WORD, ready, withState(ready, state == READY ? TAKEN : ABANDONED))) {
            return;
        }
        final ByteBuffer request = request(slot);
        if (request == null) {
            respond(slot, ready, tooLarge("request"));
            return;
        }
        handler.handle(request, memory.read(slot + PgraftSlot.DEADLINE_NS))
                .thenAccept(response -> respond(slot, ready, response));
    }

    /** The request in a slot; null if its length is invalid. */
    private ByteBuffer request(int slot) {
        final int length = memory.readInt(slot + PgraftSlot.REQUEST_LEN_INT);
        final boolean inLarge = (memory.readInt(slot + PgraftSlot.IN_LARGE_INT) & Headers.PGRAFT_LARGE_REQUEST) != 0;
        final int large = memory.readInt(slot + PgraftSlot.LARGE_INT);
        if (length < 0
                || length > (inLarge ? layout.largeBytes() : PgraftSlot.DATA_LENGTH)
                || (inLarge && !isLarge(large))) {
            return null;
        }
        return ByteBuffer.wrap(memory.bytes(inLarge ? largeAt(large) : slot + PgraftSlot.DATA, length));
    }

    private void respond(int slot, long ready, ByteBuffer response) {
        final int large = memory.readInt(slot + PgraftSlot.LARGE_INT);
        final int length = response.remaining();
        if (length <= PgraftSlot.DATA_LENGTH) {
            memory.writeBytes(slot + PgraftSlot.DATA, response);
            memory.writeInt(slot + PgraftSlot.IN_LARGE_INT, 0);
        } else if (isLarge(large) && length <= layout.largeBytes()) {
            memory.writeBytes(largeAt(large), response);
            memory.writeInt(slot + PgraftSlot.IN_LARGE_INT, Headers.PGRAFT_LARGE_RESPONSE);
        } else {
            respond(slot, ready, tooLarge("response"));
            return;
        }
        memory.writeInt(slot + PgraftSlot.RESPONSE_LEN_INT, length);
        final int procno = memory.readInt(slot + PgraftSlot.PROCNO_INT);
        if (memory.compareAndSet(slot + PgraftSlot.WORD, withState(ready, TAKEN), withState(ready, DONE))) {
            wakeSession.accept(procno);
        } else {
            memory.compareAndSet(slot + PgraftSlot.WORD, withState(ready, ABANDONED), withState(ready, FREE));
        }
    }

    private ByteBuffer tooLarge(String what) {
        return Responses.error(new Failure(
                SqlState.LIMIT_EXCEEDED,
                "pgraft " + what + " is larger than " + layout.largeBytes() + " bytes",
                "",
                "Request less data at once, for example with a limit."));
    }

    private boolean isLarge(int number) {
        return number >= 0 && number < layout.largeBuffers();
    }

    private int largeAt(int number) {
        return layout.firstLarge() + number * layout.largeBytes();
    }

    private static long withState(long word, int state) {
        return (word & ~STATE_MASK) | state;
    }
}
