package org.pgraft.database.datadir;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Base64;
import org.junit.jupiter.api.Test;

/** pg_rewind 15 accepts the changed control file and finds the current timeline in it. */
final class Rewind15Test {
    /**
     * The first 296 bytes of global/pg_control, as initdb 15 wrote them on x86-64. The last checkpoint has timeline 1.
     */
    private static final String CONTROL =
            "gfMP13HEKWsUBQAAJXcNDAEAAAAAAAAAcsQpawAAAACIGlEBAAAAAIgaUQEAAAAAAQAAAAEAAAABAAAA"
                    + "AAAAANQCAAAAAAAABTUAAAEAAAAAAAAAzAIAAAEAAAABAAAAAQAAAAAAAAByxClrAAAAAAAAAAAAAAAA"
                    + "AAAAAAAAAADoAwAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAEAAAAAAAAA"
                    + "ZAAAAAgAAAAKAAAAAAAAAEAAAAAAAAAACAAAAAAAAACH1jJBACAAAAAAAgAAIAAAAAAAAUAAAAAgAAAA"
                    + "zAcAAAAIAAABAAAAAAAAAJ3/KB3bOVBV4i/f/e1+8Qxfz7h1JrYs7VSOMJBw9bI6vm9skAAAAAA=";

    private static ByteBuffer fields(byte[] control) {
        return ByteBuffer.wrap(control).order(ByteOrder.LITTLE_ENDIAN);
    }

    @Test
    void when_the_timelines_are_equal_then_the_file_and_its_checksum_stay() {
        final byte[] control = Base64.getDecoder().decode(CONTROL);
        assertArrayEquals(control, Rewind15.withCurrentTimeline(control));
    }

    @Test
    void when_recovery_has_reached_a_later_timeline_then_the_checkpoint_gets_it() {
        final byte[] control = Base64.getDecoder().decode(CONTROL);
        fields(control).putInt(144, 3);
        final byte[] changed = Rewind15.withCurrentTimeline(control);
        assertEquals(3, fields(changed).getInt(48));
        assertFalse(Arrays.equals(control, 288, 292, changed, 288, 292), "the checksum is new");
    }
}
