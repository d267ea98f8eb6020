package org.pgraft.mutations;

import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.pgraft.chaos.ChaosRun;
import org.pgraft.chaos.Options;
import org.pgraft.chaos.database.DatabaseChaosRun;
import org.pgraft.harness.LogsOnFailure;

/** "make mutations": the fault tests detect known bugs, and report nothing without them. */
@Tag("mutations")
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@ExtendWith(LogsOnFailure.class)
final class MutationTest {
    private static final long SEED = 1;

    /** All mutations, or the one that the system property {@code pgraft.mutation} selects. */
    static Stream<Mutation> selected() {
        String name = System.getProperty("pgraft.mutation", "");
        return Arrays.stream(Mutation.values()).filter(mutation -> name.isEmpty() || name.equals(mutation.toString()));
    }

    @ParameterizedTest
    @MethodSource("selected")
    void when_a_bug_is_inserted_then_the_fault_tests_detect_it(Mutation mutation) throws Exception {
        MutationRun.assertDetected(mutation, SEED);
    }

    @Test
    void when_no_bug_is_inserted_then_the_same_faults_cause_no_violation() throws Exception {
        String[] store = faults(false);
        if (store.length > 0) {
            ChaosRun.run(Options.control(SEED, store));
        }
    }

    @Test
    void when_no_bug_is_inserted_then_the_same_faults_of_the_database_cause_no_violation() throws Exception {
        String[] database = faults(true);
        if (database.length > 0) {
            DatabaseChaosRun.run(Options.control(SEED, database));
        }
    }

    private static String[] faults(boolean ofDatabase) {
        return selected()
                .filter(mutation -> mutation.ofDatabase() == ofDatabase)
                .flatMap(mutation -> mutation.faults().stream())
                .distinct()
                .toArray(String[]::new);
    }
}
