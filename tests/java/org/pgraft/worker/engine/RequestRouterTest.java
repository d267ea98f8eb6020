package org.pgraft.worker.engine;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.pgraft.node.protocol.AdminRequest;

final class RequestRouterTest {
    @Test
    void when_a_transfer_fails_then_it_is_repeated_only_if_it_names_the_next_leader() {
        assertTrue(RequestRouter.policy(new AdminRequest.Transfer(2)).repeatable());
        assertFalse(RequestRouter.policy(new AdminRequest.Transfer(0)).repeatable());
    }
}
