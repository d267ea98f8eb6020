package org.pgraft.mutations;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.pgraft.harness.LogsOnFailure;
import org.pgraft.harness.PatchedBuild;
import org.pgraft.scenarios.RollingUpgradeTest;

/** A short version of "make mutations" that is part of the normal test run. */
@Tag("cluster")
@Timeout(value = 8, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@ExtendWith(LogsOnFailure.class)
final class BriefMutationTest {
    @Test
    void when_a_patch_is_applied_then_pgraft_compiles() throws Exception {
        List<Path> patches =
                Arrays.stream(Mutation.values()).map(Mutation::patch).sorted().toList();
        try (Stream<Path> files = Files.list(Mutation.PATCHES)) {
            assertEquals(patches, files.sorted().toList());
        }
        for (Path patch : patches) {
            PatchedBuild.check(patch);
        }
        PatchedBuild.check(RollingUpgradeTest.NEXT_VERSION);
    }

    @ParameterizedTest
    @Tag("processes")
    @EnumSource(names = {"SKIP_VOTE_FSYNC", "RETRY_WITH_NEW_ID"})
    void when_a_bug_is_inserted_then_the_fault_tests_detect_it(Mutation mutation) throws Exception {
        MutationRun.assertDetected(mutation, 1);
    }
}
