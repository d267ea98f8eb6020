package org.pgraft.store;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import org.lmdbjava.Cursor;
import org.lmdbjava.Dbi;
import org.lmdbjava.Txn;
import org.pgraft.node.protocol.GrantRequest;
import org.pgraft.node.protocol.Limits;
import org.pgraft.shared.os.CorruptFileException;

/**
 * The grants on keys: which roles may read or write keys with which prefix.
 *
 * <p>Table "key_grant": number of the grant (8) to rights (1), length of the role name (1), role name, prefix. The
 * number is the grants version that created the grant; role and prefix together can be too long for an LMDB key.
 * Sessions read the table in C.
 *
 * <p>Not thread-safe; apply thread only.
 */
final class KeyGrants {
    private static final int RIGHTS = 0;
    private static final int ROLE_LENGTH = 1;
    private static final int ROLE = 2;

    /** The role and the prefix of a grant. */
    private record Subject(ByteBuffer role, ByteBuffer prefix) {
        Subject copy() {
            return new Subject(bytes(role), bytes(prefix));
        }

        private static ByteBuffer bytes(ByteBuffer of) {
            return ByteBuffer.allocate(of.remaining()).put(of.duplicate()).flip();
        }
    }

    private record Entry(long number, int rights) {}

    private final Dbi<ByteBuffer> table;
    private final Map<Subject, Entry> grants = new HashMap<>();
    private final ByteBuffer numberKey = ByteBuffer.allocateDirect(Long.BYTES);

    KeyGrants(Tables tables) {
        this.table = tables.keyGrants();
    }

    void load(Txn<ByteBuffer> txn) {
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            for (boolean found = cursor.first(); found; found = cursor.next()) {
                load(cursor.key(), cursor.val());
            }
        }
    }

    private void load(ByteBuffer number, ByteBuffer record) {
        if (number.remaining() != Long.BYTES || record.remaining() < ROLE) {
            throw CorruptFileException.unchecked("a grant record is invalid");
        }
        final int rights = record.get(RIGHTS);
        final int prefixAt = ROLE + Byte.toUnsignedInt(record.get(ROLE_LENGTH));
        final int prefixLength = record.remaining() - prefixAt;
        if (rights <= 0 || rights > GrantRequest.ALL || prefixLength < 0 || prefixLength > Limits.KEY_BYTES_MAX) {
            throw CorruptFileException.unchecked("a grant record is invalid");
        }
        grants.put(
                new Subject(record.slice(ROLE, prefixAt - ROLE), record.slice(prefixAt, prefixLength)).copy(),
                new Entry(number.getLong(0), rights));
    }

    int count() {
        return grants.size();
    }

    /** The rights that a role has on exactly this prefix, as bits. */
    int rights(ByteBuffer role, ByteBuffer prefix) {
        final Entry entry = grants.get(new Subject(role, prefix));
        return entry == null ? 0 : entry.rights();
    }

    /**
     * Sets the rights of a role on a prefix.
     *
     * @param rights 0 removes the grant
     * @param number the number of the grant if it is new
     */
    void write(Txn<ByteBuffer> txn, ByteBuffer role, ByteBuffer prefix, int rights, long number) {
        final Subject subject = new Subject(role, prefix).copy();
        final Entry known = grants.get(subject);
        numberKey.putLong(0, known == null ? number : known.number());
        if (rights == 0) {
            table.delete(txn, numberKey);
            grants.remove(subject);
            return;
        }
        table.reserve(txn, numberKey, ROLE + role.remaining() + prefix.remaining())
                .put((byte) rights)
                .put((byte) role.remaining())
                .put(role.duplicate())
                .put(prefix.duplicate());
        grants.put(subject, new Entry(numberKey.getLong(0), rights));
    }
}
