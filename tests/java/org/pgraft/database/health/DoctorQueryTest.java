package org.pgraft.database.health;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.pgraft.database.query.QueryRunner.Result;
import org.pgraft.database.query.ScriptedRunner;
import org.pgraft.shared.health.Finding;

final class DoctorQueryTest {
    private static final long NOW = 1_800_000_000_000L;

    private final ScriptedRunner server = new ScriptedRunner();
    private final DoctorQuery doctor = new DoctorQuery(server);

    private Optional<DoctorQuery.Findings> afterSeconds(int seconds, Result result) {
        server.results.put("postgres", result);
        doctor.poll(NOW);
        server.run(seconds, now -> doctor.tick(now, NOW));
        return doctor.poll(NOW);
    }

    @Test
    void when_the_findings_are_not_read_then_the_query_runs_every_ten_minutes() {
        server.results.put("postgres", new Result("", "", false));
        server.run(590, now -> doctor.tick(now, NOW));
        assertEquals(List.of(), server.visited);
        server.run(590, now -> doctor.tick(now, NOW));
        assertEquals(List.of("postgres"), server.visited);
    }

    @Test
    void when_the_findings_do_not_fit_then_the_complete_ones_are_shown() {
        assertEquals(
                Optional.of(new DoctorQuery.Findings(NOW, List.of(new Finding("store", null, "full", "Delete.")))),
                afterSeconds(1, new Result("store\t\tfull\tDelete.\n", "there are too many results", false)));
    }

    @Test
    void when_the_last_check_is_old_or_has_failed_then_the_findings_are_unknown() {
        assertEquals(
                List.of(),
                afterSeconds(1, new Result("", "", false)).orElseThrow().all());
        assertEquals(Optional.empty(), doctor.poll(NOW + 181_000));

        doctor.reloaded();
        assertEquals(Optional.empty(), afterSeconds(5, new Result("", "the check has taken too long", false)));
    }
}
