package org.pgraft.worker.shmem;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.pgraft.worker.shmem.Headers.PgraftDoctor;

final class DoctorPageTest {
    private static final long NOW = 1_800_000_000_000L;

    private final SharedMemory memory = new SharedMemory(ByteBuffer.allocateDirect(PgraftDoctor.SIZEOF));
    private final DoctorPage page = new DoctorPage(memory, 0);

    @Test
    void when_there_is_no_recent_check_then_the_result_is_unknown_and_one_is_wanted() {
        assertEquals(Optional.empty(), page.poll(NOW));
        assertEquals(1, memory.read(PgraftDoctor.WANTED));
        memory.write(PgraftDoctor.CHECKED_MS, NOW - 181_000);
        assertEquals(Optional.empty(), page.poll(NOW));
    }

    @Test
    void when_the_findings_do_not_fit_then_all_count_and_the_complete_ones_are_shown() {
        memory.write(PgraftDoctor.CHECKED_MS, NOW);
        memory.write(PgraftDoctor.PROBLEMS, 2);
        memory.writeText(PgraftDoctor.FINDINGS, PgraftDoctor.FINDINGS_LENGTH, "\tproblem\tfull\tDelete.\nn1\tprob");
        assertEquals(
                Optional.of(new DoctorPage.Result(NOW, 2, List.of(List.of("", "problem", "full", "Delete.")))),
                page.poll(NOW));
    }
}
