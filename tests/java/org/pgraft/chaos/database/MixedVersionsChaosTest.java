package org.pgraft.chaos.database;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.chaos.Options;
import org.pgraft.harness.Build;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.harness.PatchedBuild;

/** Faults in the middle of an upgrade of pgraft. The primary and the leader move between the versions. */
@Tag("cluster")
@Tag("long")
@Tag("timing") // the faults must outlast the timeouts, and the recovery has a time limit
@Timeout(value = 20, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@ExtendWith(LogsOnFailure.class)
final class MixedVersionsChaosTest {
    @ParameterizedTest(name = "{0} of 3 members have the next version")
    @ValueSource(ints = {1, 2})
    void when_members_with_different_versions_have_faults_then_no_commit_is_lost(int upgraded) throws Exception {
        Build newer = PatchedBuild.of(PatchedBuild.NEXT_VERSION, Build.plain());
        DatabaseChaosRun.run(
                Options.brief(
                        upgraded,
                        "database_power_cut_primary",
                        "database_isolate_primary",
                        "database_kill_during_switchover",
                        "database_two_failovers",
                        "database_kill_all"),
                // The first server forms the cluster, which so has the old version.
                cluster -> cluster.nodes().subList(1, 1 + upgraded).forEach(node -> node.setBuild(newer)));
    }
}
