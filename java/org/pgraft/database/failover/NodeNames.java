package org.pgraft.database.failover;

import java.util.Optional;
import java.util.function.IntFunction;
import org.pgraft.store.MemberRecord;

/**
 * The names of the nodes, for messages and replication slots. A node without a name has its id. Thread-safe.
 *
 * <p>All nodes must know the same name, because the primary creates the slots and the standbys use them. So the
 * settings of this node only count for itself, and for a node that is not registered yet.
 *
 * @param members returns the record of a node in the member table
 * @param settings returns the name of a node in the settings of this one; may be empty
 */
public record NodeNames(IntFunction<Optional<MemberRecord>> members, IntFunction<String> settings)
        implements IntFunction<String> {
    @Override
    public String apply(int node) {
        return members.apply(node)
                .filter(member -> !member.removed() || !member.name().isEmpty())
                .map(member -> nameOrId(node, member.name()))
                .orElseGet(() -> configured(node));
    }

    /** The name in the settings, which does not depend on the store. */
    String configured(int node) {
        return nameOrId(node, settings.apply(node));
    }

    private static String nameOrId(int node, String name) {
        return name.isEmpty() ? Integer.toString(node) : name;
    }
}
