package org.pgraft.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.harness.CloudDisk;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.releases.TimedUpgrades;

/** "make bench": measures failover. Missed targets do not fail the test. */
@Tag("bench")
@ExtendWith(LogsOnFailure.class)
final class FailoverBenchTest {
    private static final String FENCING = "fencing";
    private static final String DEBIAN = "debian";

    /** The parts of this class. Each has its own report. */
    static final Set<String> PARTS = Set.of(
            Failovers.PART,
            FENCING,
            UpgradePauses.PART,
            DEBIAN,
            CloudDatabase.PART,
            CloudDatabase.CHECKPOINTS_PART,
            HeavyWork.PART,
            IdleDatabase.PART,
            LargeClusters.PART);

    private static Options options(String part) {
        Options options = Options.given();
        assumeTrue(options.wants(part), "not selected");
        return options;
    }

    @Test
    void when_the_outages_are_measured_then_the_report_is_written() throws Exception {
        Options options = options(Failovers.PART);
        List<Cause> failed = new ArrayList<>();
        FailoverBench bench = new FailoverBench(Failovers.PART, options);
        for (Cause cause : options.causes()) {
            try {
                if (cause.falseAlarm.isPresent()) {
                    new FalseAlarms(bench, cause).run();
                } else if (cause == Cause.POOLED_SWITCHOVER) {
                    new PooledSwitchovers(bench).run();
                } else {
                    new Failovers(bench, cause).run();
                }
                Report.write(Failovers.PART, bench.conditions(), bench.rows(), List.of(), List.of());
            } catch (InterruptedException e) {
                throw e;
            } catch (Exception | AssertionError e) {
                // it can be an error of Patroni, and the other causes take hours
                e.printStackTrace();
                failed.add(cause);
            }
        }
        assertEquals(List.of(), failed, "not measured");
    }

    @Test
    void when_the_cost_of_fencing_is_measured_then_the_report_is_written() throws Exception {
        FailoverBench bench = new FailoverBench(FENCING, options(FENCING));
        Fencing fencing = new Fencing(bench);
        fencing.run();
        Report.write(FENCING, bench.conditions() + " " + fencing.runs(), bench.rows(), List.of(), List.of());
    }

    @Test
    void when_major_upgrades_are_measured_then_the_report_is_written() throws Exception {
        FailoverBench bench = new FailoverBench(UpgradePauses.PART, options(UpgradePauses.PART));
        UpgradePauses pauses = new UpgradePauses(bench);
        pauses.run();
        Report.write(UpgradePauses.PART, bench.conditions() + " " + pauses.runs(), bench.rows(), List.of(), List.of());
    }

    @ParameterizedTest
    @ValueSource(strings = {CloudDatabase.PART, CloudDatabase.CHECKPOINTS_PART})
    void when_a_database_on_cloud_disks_is_measured_then_the_report_is_written(String part) throws Exception {
        FailoverBench bench = new FailoverBench(part, options(part));
        assumeTrue(CloudDisk.obstacle().isEmpty(), () -> CloudDisk.obstacle().orElseThrow());
        int runs = bench.options().repetitions();
        CloudDatabase.run(bench, part, runs);
        Report.write(
                part, bench.conditions() + " Runs of each event: " + runs + ".", bench.rows(), List.of(), List.of());
    }

    @Test
    void when_heavy_work_on_cloud_disks_is_measured_then_the_report_is_written() throws Exception {
        FailoverBench bench = new FailoverBench(HeavyWork.PART, options(HeavyWork.PART));
        assumeTrue(CloudDisk.obstacle().isEmpty(), () -> CloudDisk.obstacle().orElseThrow());
        bench.measure(CloudCluster.SETTINGS, cluster -> new HeavyWork(bench, cluster).run());
        Report.write(HeavyWork.PART, bench.conditions() + " Single runs.", bench.rows(), List.of(), List.of());
    }

    @Test
    void when_upgrades_of_debian_machines_are_measured_then_the_report_is_written() throws Exception {
        FailoverBench bench = new FailoverBench(DEBIAN, options(DEBIAN));
        for (TimedUpgrades.Times times : TimedUpgrades.measure()) {
            String upgrade = "upgrade to " + times.release() + ": ";
            bench.add(Row.limited(upgrade + "pause", 6, times.pause(), "s")
                    .comparedWith(times.pause(), times.expected(), "s", "estimate"));
            bench.add(Row.figure(upgrade + "longest wait during the renaming", times.renaming(), "s"));
        }
        Report.write(DEBIAN, "Single runs.", bench.rows(), List.of(), List.of());
    }

    @Test
    void when_idle_servers_are_measured_then_the_report_is_written() throws Exception {
        FailoverBench bench = new FailoverBench(IdleDatabase.PART, options(IdleDatabase.PART));
        bench.measure(Map.of(), cluster -> {
            new IdleDatabase(bench, cluster).run();
            new StandbyStarts(bench, cluster).run();
            new IdleDatabase(bench, cluster).runWithClients();
        });
        Report.write(IdleDatabase.PART, bench.conditions(), bench.rows(), List.of(), List.of());
    }

    @Test
    void when_large_clusters_are_measured_then_the_report_is_written() throws Exception {
        FailoverBench bench = new FailoverBench(LargeClusters.PART, options(LargeClusters.PART));
        List<Plot> plots = new LargeClusters(bench).run();
        Report.write(
                LargeClusters.PART,
                bench.conditions() + " Runs of each event: " + bench.options().repetitions() + ".",
                bench.rows(),
                List.of(),
                plots);
    }
}
