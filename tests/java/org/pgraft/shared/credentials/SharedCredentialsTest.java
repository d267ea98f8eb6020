package org.pgraft.shared.credentials;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The rules of a rotation. */
final class SharedCredentialsTest {
    @Test
    void when_rotations_begin_anywhere_and_stop_at_any_time_then_all_members_accept_each_other() {
        for (int seed = 0; seed < 200; seed++) {
            assertTrue(simulate(new Random(seed), true), "seed " + seed);
        }
    }

    @Test
    void when_a_step_does_not_wait_for_all_members_then_the_simulation_finds_an_outage() {
        assertFalse(simulate(new Random(1), false));
    }

    /** Messages and proposals arrive late, twice or never. Returns whether the members always accept each other. */
    private static boolean simulate(Random random, boolean waits) {
        List<SharedCredentials> members =
                new ArrayList<>(Collections.nCopies(3, SharedCredentials.of("c", generation(random))));
        List<SharedCredentials> sent = new ArrayList<>(members);
        for (int event = 0; event < 500; event++) {
            int member = random.nextInt(members.size());
            SharedCredentials own = members.get(member);
            own.cancelIfRival(members.get(random.nextInt(members.size())).fingerprint())
                    .ifPresent(sent::add);
            if (random.nextInt(4) == 0 && (!waits || Set.copyOf(members).size() == 1)) {
                sent.add(own.next(generation(random)));
            } else {
                SharedCredentials offered = sent.get(Math.max(0, sent.size() - 1 - random.nextInt(4)));
                members.set(member, offered.replaces(own) ? offered : own);
            }
            if (!members.stream()
                    .allMatch(one ->
                            members.stream().allMatch(other -> one.accepted().contains(other.used())))) {
                return false;
            }
        }
        assertTrue(members.get(0).step() > 3, "rotations make progress");
        return true;
    }

    private static Generation generation(Random random) {
        return new Generation(
                new CertifiedKey("", ""),
                new CertifiedKey("", ""),
                "role" + random.nextInt(Integer.MAX_VALUE),
                "password",
                "");
    }

    @Test
    void when_credentials_are_stored_then_they_are_the_same_and_parts_are_refused() throws IOException {
        SharedCredentials rotating =
                SharedCredentials.of("c", Generation.create()).next(Generation.create());
        byte[] bytes = rotating.encode();
        assertEquals(rotating, SharedCredentials.decode(bytes));
        assertThrows(IOException.class, () -> SharedCredentials.decode(Arrays.copyOf(bytes, bytes.length / 2)));
        assertFalse(rotating.replaces(SharedCredentials.of("other", rotating.used())));
        assertFalse(rotating.toString().contains(rotating.used().password()));
    }
}
