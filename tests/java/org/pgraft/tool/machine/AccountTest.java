package org.pgraft.tool.machine;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.pgraft.harness.TestCluster;

/** The users of the operating system. */
final class AccountTest {
    @Test
    void when_threads_look_up_users_at_the_same_time_then_each_gets_its_own() throws Exception {
        TestCluster.inParallel(List.of(Account.withId(0), Account.nobody()), expected -> {
            for (int i = 0; i < 2000; i++) {
                assertEquals(expected, Account.withId(expected.uid()));
            }
            return null;
        });
    }

    @Test
    void when_a_user_does_not_exist_then_only_its_id_is_known() {
        assertEquals(Optional.empty(), Account.named("no such user"));
        assertEquals(new Account("1234567", 1234567, 1234567, "/"), Account.withId(1234567));
    }
}
