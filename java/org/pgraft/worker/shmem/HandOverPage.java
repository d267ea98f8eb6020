package org.pgraft.worker.shmem;

import java.util.Optional;
import org.pgraft.database.localserver.HandOverSteps;
import org.pgraft.worker.shmem.Headers.PgraftHandOver;
import org.pgraft.worker.shmem.Headers.PgraftHandOverProgress;
import org.pgraft.worker.shmem.Headers.PgraftHandOverStep;
import org.pgraft.worker.shmem.Headers.PgraftStepState;

/** The side of the engine of {@code PgraftHandOver} in {@code native/shmem/failover_page.h}. */
record HandOverPage(SharedMemory memory, int page, Runnable wakeWorker) implements HandOverSteps {
    @Override
    public Optional<Progress> progress() {
        final long sequence = memory.read(page + PgraftHandOver.SEQUENCE);
        final int at = page + PgraftHandOver.PROGRESS;
        final Progress progress = new Progress(
                PgraftHandOverStep.of(memory.read(at + PgraftHandOverProgress.STEP)),
                PgraftStepState.of(memory.read(at + PgraftHandOverProgress.STATE)),
                memory.read(at + PgraftHandOverProgress.SINCE_NS),
                memory.read(at + PgraftHandOverProgress.FLUSHED_NS),
                memory.read(at + PgraftHandOverProgress.INTERRUPTED_NS),
                memory.read(at + PgraftHandOverProgress.SEEN_NS));
        return sequence != 0 && sequence % 2 == 0 && memory.isUnchanged(page + PgraftHandOver.SEQUENCE, sequence)
                ? Optional.of(progress)
                : Optional.empty();
    }

    @Override
    public void order(Order order) {
        write(PgraftHandOver.INTERRUPTED, order.interrupted());
        write(PgraftHandOver.ABANDONED, order.abandoned());
        write(PgraftHandOver.LAST, PgraftHandOverStep.code(order.last()));
    }

    private void write(int offset, long value) {
        if (memory.read(page + offset) != value) {
            memory.writeAndFence(page + offset, value);
            wakeWorker.run();
        }
    }
}
