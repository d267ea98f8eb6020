package org.pgraft.bench;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.harness.LogsOnFailure;

/** "make bench": measures the store. Missed targets do not fail the test. */
@Tag("bench")
@ExtendWith(LogsOnFailure.class)
final class BenchTest {
    @Test
    void when_the_measurements_are_complete_then_the_report_is_written(@TempDir Path certificates) throws Exception {
        Options options = Options.given();
        assumeFalse(!options.parts().isEmpty() && FailoverBenchTest.PARTS.containsAll(options.parts()), "not selected");
        double fsyncs = Machine.fsyncsPerSecond();
        List<Plot> plots = new ArrayList<>();
        try (Bench bench = Bench.started(options)) {
            Etcd.obstacle().ifPresent(reason -> System.out.println("no comparison with etcd: " + reason));
            Puts puts = new Puts(bench);
            if (options.wants("puts")) {
                puts.againstEtcd();
                puts.manyKeys();
            }
            if (options.wants("gets")) {
                new Gets(bench).run();
            }
            if (options.wants("tls")) {
                new TlsCost(bench, certificates).run();
            }
            if (options.wants("footprint")) {
                plots.add(new Footprint(bench).run());
            }
            if (options.wants("starts")) {
                new Footprint(bench).starts();
            }
            if (options.wants("outages")) {
                new Outages(bench).run();
            }
            if (options.wants("growth")) {
                puts.growth();
                puts.snapshots();
            }
            List<Curve> curves = options.parts().contains("curves") ? new Curves(bench).all() : List.of();
            assertFalse(bench.rows().isEmpty() && curves.isEmpty(), "nothing was measured");
            curves.forEach(curve -> plots.addAll(curve.plots()));
            String conditions = Machine.describe(bench.cluster().node(1).host(), fsyncs) + " " + options.runs();
            Report.write("store", conditions, bench.rows(), curves, plots);
        }
    }
}
