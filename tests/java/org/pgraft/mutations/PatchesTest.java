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
import org.pgraft.harness.PatchedBuild;

/** The patches of "make mutations" and of the rolling upgrade still fit the sources. */
@Tag("cluster")
@Timeout(value = 8, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("ci")
final class PatchesTest {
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
        PatchedBuild.check(PatchedBuild.NEXT_VERSION);
    }
}
