package org.pgraft.worker.shmem;

import java.util.Arrays;
import org.pgraft.worker.shmem.Headers.PgraftSlotState;

/** The session's side of the request protocol, as in {@code native/shmem/request.c}. */
final class Session {
    static final int PROCNO = 40;
    static final long DEADLINE = 123_456_789_012L;

    /** An epoch and a generation that use the highest bits. */
    private static final long WORD = 0xFEDCBA98_76543200L;

    private final SharedArea area;

    Session(SharedArea area) {
        this.area = area;
    }

    /** A part of an array. */
    record Part(byte[] array, int from, int length) {
        byte[] bytes() {
            return Arrays.copyOfRange(array, from, from + length);
        }
    }

    void submit(int slot, byte[] request) {
        area.memory.put(area.slot(slot, "data"), request);
        submit(slot, request.length, -1, 0);
    }

    void submitLarge(int slot, int large, byte[] request) {
        area.memory.put(area.largeAt(large), request);
        submit(slot, request.length, large, (int) area.c.constant("PGRAFT_LARGE_REQUEST"));
    }

    void submitAbsurd(int slot, int length, int large, int inLarge) {
        submit(slot, length, large, inLarge);
    }

    private void submit(int slot, int length, int large, int inLarge) {
        area.memory.putInt(area.slot(slot, "procno"), PROCNO + slot);
        area.memory.putInt(area.slot(slot, "request_len"), length);
        area.memory.putInt(area.slot(slot, "large"), large);
        area.memory.putInt(area.slot(slot, "in_large"), inLarge);
        area.memory.putLong(area.slot(slot, "deadline_ns"), DEADLINE);
        become(slot, "READY");
        raise(slot);
    }

    /** Sets the ready bit of a slot. */
    void raise(int slot) {
        final int at = area.c.offset("PgraftShared.ready") + slot / Long.SIZE * Long.BYTES;
        area.memory.putLong(at, area.memory.getLong(at) | 1L << slot % Long.SIZE);
    }

    void become(int slot, String state) {
        area.memory.putLong(
                area.slot(slot, "word"), WORD | PgraftSlotState.valueOf(state).ordinal());
    }

    void nextGeneration(int slot, String state) {
        become(slot, state);
        final int at = area.slot(slot, "word");
        area.memory.putLong(at, area.memory.getLong(at) + (1L << 32));
    }

    String state(int slot) {
        return PgraftSlotState.values()[(int) (area.memory.getLong(area.slot(slot, "word")) & 0xFF)].name();
    }

    /** Whether epoch and generation are unchanged. */
    boolean wordIsKept(int slot) {
        return (area.memory.getLong(area.slot(slot, "word")) & ~0xFFL) == WORD;
    }

    int responseLength(int slot) {
        return area.memory.getInt(area.slot(slot, "response_len"));
    }

    boolean responseIsLarge(int slot) {
        return (area.memory.getInt(area.slot(slot, "in_large")) & area.c.constant("PGRAFT_LARGE_RESPONSE")) != 0;
    }

    byte[] response(int slot) {
        final int at = responseIsLarge(slot)
                ? area.largeAt(area.memory.getInt(area.slot(slot, "large")))
                : area.slot(slot, "data");
        return area.bytes(at, responseLength(slot));
    }
}
