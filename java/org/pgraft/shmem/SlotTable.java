package org.pgraft.shmem;

import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import org.pgraft.command.Failure;
import org.pgraft.command.Responses;
import org.pgraft.command.SqlState;

/**
 * The worker's side of the request slots in shared memory. {@code native/shmem/request.c} describes the protocol. The
 * worker changes READY to TAKEN when it takes a request, TAKEN to DONE when it has written the response, and ABANDONED
 * to FREE when the session no longer waits. UNATTENDED marks a request for which no session waits from the start.
 *
 * <p>Threads: the worker's main thread calls {@link #takeReady}. Threads of the engine write the responses, each to a
 * different slot. There are no locks.
 */
public final class SlotTable {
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

    private static final int READY = 2;
    private static final int TAKEN = 3;
    private static final int DONE = 4;
    private static final int ABANDONED = 5;
    private static final int UNATTENDED = 6;
    private static final int FREE = 0;
    private static final long STATE_MASK = 0xFF;

    private static final int PROCNO = 8;
    private static final int REQUEST_LENGTH = 16;
    private static final int RESPONSE_LENGTH = 20;
    private static final int LARGE = 24;
    private static final int IN_LARGE = 28;
    private static final int DEADLINE = 32;
    private static final int DATA = 64;
    private static final int DATA_BYTES = SharedLayout.SLOT_BYTES - DATA;
    private static final int LARGE_REQUEST = 1;
    private static final int LARGE_RESPONSE = 2;

    private final SharedMemory memory;
    private final SharedLayout layout;
    private final IntConsumer wakeSession;

    /** @param wakeSession wakes the session with an index in PostgreSQL's process array */
    public SlotTable(SharedMemory memory, SharedLayout layout, IntConsumer wakeSession) {
        this.memory = memory;
        this.layout = layout;
        this.wakeSession = wakeSession;
    }

    /** Takes all new requests and passes them to the handler. */
    public void takeReady(Handler handler) {
        for (int word = 0; word * Long.SIZE < layout.slots(); word++) {
            final int offset = SharedLayout.READY + word * Long.BYTES;
            if (memory.read(offset) == 0) {
                continue;
            }
            for (long bits = memory.getAndClear(offset); bits != 0; bits &= bits - 1) {
                take(word * Long.SIZE + Long.numberOfTrailingZeros(bits), handler);
            }
        }
    }

    private void take(int number, Handler handler) {
        final int slot = layout.firstSlot() + number * SharedLayout.SLOT_BYTES;
        final long ready = memory.read(slot);
        final long state = ready & STATE_MASK;
        // The bit stays set if a session withdraws its request.
        if (state != READY && state != UNATTENDED) {
            return;
        }
        if (!memory.compareAndSet(slot, ready, withState(ready, state == READY ? TAKEN : ABANDONED))) {
            return;
        }
        final ByteBuffer request = request(slot);
        if (request == null) {
            respond(slot, ready, tooLarge("request"));
            return;
        }
        handler.handle(request, memory.read(slot + DEADLINE)).thenAccept(response -> respond(slot, ready, response));
    }

    /** The request in a slot; null if its length is invalid. */
    private ByteBuffer request(int slot) {
        final int length = memory.readInt(slot + REQUEST_LENGTH);
        final boolean inLarge = (memory.readInt(slot + IN_LARGE) & LARGE_REQUEST) != 0;
        final int large = memory.readInt(slot + LARGE);
        if (length < 0 || length > (inLarge ? layout.largeBytes() : DATA_BYTES) || (inLarge && !isLarge(large))) {
            return null;
        }
        return ByteBuffer.wrap(memory.bytes(inLarge ? largeAt(large) : slot + DATA, length));
    }

    private void respond(int slot, long ready, ByteBuffer response) {
        final int large = memory.readInt(slot + LARGE);
        final int length = response.remaining();
        if (length <= DATA_BYTES) {
            memory.writeBytes(slot + DATA, response);
            memory.writeInt(slot + IN_LARGE, 0);
        } else if (isLarge(large) && length <= layout.largeBytes()) {
            memory.writeBytes(largeAt(large), response);
            memory.writeInt(slot + IN_LARGE, LARGE_RESPONSE);
        } else {
            respond(slot, ready, tooLarge("response"));
            return;
        }
        memory.writeInt(slot + RESPONSE_LENGTH, length);
        final int procno = memory.readInt(slot + PROCNO);
        if (memory.compareAndSet(slot, withState(ready, TAKEN), withState(ready, DONE))) {
            wakeSession.accept(procno);
        } else {
            memory.compareAndSet(slot, withState(ready, ABANDONED), withState(ready, FREE));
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
