package org.pgraft.database.failover;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.pgraft.shared.version.Version;
import org.pgraft.store.MemberRecord;

/** Names in messages and of replication slots. */
final class NodeNamesTest {
    private static final Map<Integer, String> SETTINGS = Map.of(1, "n1", 2, "n2");

    @Test
    void when_members_are_not_registered_yet_then_the_settings_have_their_names() {
        final NodeNames names = new NodeNames(node -> Optional.empty(), node -> SETTINGS.getOrDefault(node, ""));
        assertEquals("n2", names.apply(2));
        assertEquals("4", names.apply(4), "a node that was added later");
    }

    /** It looks for the slot "pgraft_2" on the primary, whose settings still contain its old name. */
    @Test
    void when_a_member_was_added_again_without_a_name_then_all_nodes_use_its_id() {
        final MemberRecord again = new MemberRecord(
                2, new UUID(0, 2), 1, "10.0.0.2", 7001, "", Version.CURRENT, false, MemberRecord.NO_START);
        assertEquals("2", new NodeNames(node -> Optional.of(again), SETTINGS::get).apply(2));
        assertEquals("2", new NodeNames(node -> Optional.of(again), node -> "").configured(2));
    }
}
