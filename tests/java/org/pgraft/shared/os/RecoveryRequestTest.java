package org.pgraft.shared.os;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class RecoveryRequestTest {
    @Test
    void when_the_command_has_ended_then_a_later_engine_drops_its_order(@TempDir Path folder) throws IOException {
        final RecoveryRequest request = RecoveryRequest.create(folder);
        request.send(new RecoveryRequest.Order("n2", false, false, false)).close();
        RecoveryRequest.forgetTaken(folder);

        assertEquals(List.of(request), RecoveryRequest.sent(folder));
        assertEquals(Optional.empty(), request.take());
        assertEquals(List.of(), DurableFile.list(folder));
    }
}
