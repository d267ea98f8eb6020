package org.pgraft.consensus.membership;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.pgraft.consensus.peer.ConnectionFailure;
import org.pgraft.node.runtime.NodeLabels;

/** The leader cannot connect to a server that joins. Only node 2 has registered. */
final class MembershipErrorsTest {
    private static String couldNotConnect(int node) {
        final ConnectionFailure silence = new ConnectionFailure(ConnectionFailure.Kind.SILENT, "no response", "Wait.");
        return new MembershipErrors(new NodeLabels(id -> id == 2 ? "berlin" : ""))
                .couldNotConnect(node, "db:7001", silence)
                .message();
    }

    @Test
    void when_the_server_has_registered_then_the_error_has_its_name() {
        assertEquals("could not connect to berlin at db:7001", couldNotConnect(2));
    }

    @Test
    void when_the_name_is_not_known_yet_then_the_error_has_no_id() {
        assertEquals("could not connect to the new server at db:7001", couldNotConnect(3));
    }
}
