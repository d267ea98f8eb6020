package org.pgraft.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.FeatureLevel;
import org.pgraft.node.protocol.Op;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.SqlState;

/**
 * Members with different versions. Level 0 stands for a version that knows no operation of this one.
 * {@code RollingUpgradeTest} upgrades servers.
 */
final class FeatureLevelTest extends StoreFixture {
    private static final int OLDER = FeatureLevel.CURRENT - 1;

    @Test
    void when_a_member_does_not_support_an_operation_then_it_is_rejected_until_the_member_is_upgraded()
            throws Exception {
        store.close();
        try (Tables tables = Tables.open(directory, TestStore.LIMITS);
                Txn<ByteBuffer> txn = tables.env().txnWrite()) {
            final MemberTable members = new MemberTable(tables.members());
            members.start(txn, start(1, FeatureLevel.CURRENT, 1), OLDER);
            members.start(txn, start(2, OLDER, 1), OLDER);
            final PgraftException rejected =
                    assertThrows(PgraftException.class, () -> members.requireLevel(Op.Log.PUT, OLDER));
            assertEquals(SqlState.NOT_SUPPORTED, rejected.failure().sqlState());
            assertEquals(
                    "An older version of pgraft runs on n.", rejected.failure().detail());

            members.start(txn, start(2, FeatureLevel.CURRENT, 2), OLDER);
            members.requireLevel(Op.Log.PUT, OLDER);
        }
        reopen();
    }

    /** The older version may have skipped entries that it does not know before it was rejected. */
    @Test
    void when_a_member_starts_with_an_older_version_then_its_directory_is_rejected_until_it_is_removed()
            throws Exception {
        store.call(start(1, FeatureLevel.CURRENT, 1).encode());
        store.call(start(2, FeatureLevel.CURRENT, 1).encode());
        assertTrue(store.rejected(start(2, OLDER, 2).encode()).message().contains("too old for this cluster"));
        assertTrue(store.rejected(start(2, FeatureLevel.CURRENT, 3).encode())
                .message()
                .contains("its store may be incomplete"));
        assertTrue(store.rejected(start(2, FeatureLevel.CURRENT, 4).encode())
                .message()
                .contains("its store may be incomplete"));
        assertEquals(
                SqlState.WRONG_STATE,
                store.rejected(start(3, OLDER, 1).encode()).sqlState());

        store.call(new Request.NodeRemoved(2, "h", 7002).encode());
        store.call(
                new Request.NodeStart(2, new UUID(1, 2), 5L << 20, 0, "h", 7002, "n", FeatureLevel.CURRENT).encode());
    }

    private static Request.NodeStart start(int node, int level, int count) {
        return new Request.NodeStart(
                node, new UUID(0, node), (long) count << 20, (count - 1L) << 20, "h", 7000 + node, "n", level);
    }
}
