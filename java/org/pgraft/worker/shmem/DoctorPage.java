package org.pgraft.worker.shmem;

import java.util.List;
import java.util.Optional;
import org.pgraft.worker.shmem.Headers.PgraftDoctor;

/**
 * The last result of {@code pgraft_doctor()}, which {@code native/query/doctor.c} writes.
 *
 * <p>Any thread may call the methods.
 */
public final class DoctorPage {
    private static final long VALID_MILLIS = 180_000;

    private final SharedMemory memory;
    private final int page;

    /**
     * The result of a check.
     *
     * @param checkedMillis Unix time
     * @param problems their number, also if not all of them fit into {@code rows}
     * @param rows member, severity, problem and hint; NULL is empty
     */
    public record Result(long checkedMillis, long problems, List<List<String>> rows) {}

    DoctorPage(SharedMemory memory, int page) {
        this.memory = memory;
        this.page = page;
    }

    /** Asks for the next check, and returns the last result without waiting. Empty if there is no recent one. */
    public Optional<Result> poll(long nowMillis) {
        memory.write(page + PgraftDoctor.WANTED, 1);
        final long checked = memory.read(page + PgraftDoctor.CHECKED_MS);
        final long problems = memory.read(page + PgraftDoctor.PROBLEMS);
        final String text = memory.readText(page + PgraftDoctor.FINDINGS, PgraftDoctor.FINDINGS_LENGTH);
        if (Math.abs(nowMillis - checked) > VALID_MILLIS
                || !memory.isUnchanged(page + PgraftDoctor.CHECKED_MS, checked)) {
            return Optional.empty();
        }
        final String complete = text.substring(0, text.lastIndexOf('\n') + 1);
        return Optional.of(new Result(
                checked,
                problems,
                complete.lines().map(line -> List.of(line.split("\t", -1))).toList()));
    }
}
