package org.pgraft.database.rules;

import java.util.Set;

/**
 * The servers that count for durability.
 *
 * @param servers ids of the servers that count, including the primary
 * @param copies number of standbys among them that must flush a commit before it is acknowledged
 */
public record CommitQuorum(Set<Integer> servers, int copies) {
    public CommitQuorum {
        servers = Set.copyOf(servers);
        if (servers.isEmpty() || copies < 0 || copies >= servers.size()) {
            throw new IllegalArgumentException(copies + " copies on " + servers);
        }
    }

    /** A quorum with the wanted number of copies, or fewer if there are not enough standbys. */
    public static CommitQuorum of(Set<Integer> servers, int wantedCopies) {
        return new CommitQuorum(servers, Math.min(wantedCopies, servers.size() - 1));
    }

    /**
     * Whether some servers together have every commit that this quorum has acknowledged. Such a commit is on the
     * primary and on {@link #copies} standbys, so any group that lacks at most {@link #copies} of the servers has it.
     */
    public boolean isCoveredBy(Set<Integer> reporters) {
        int missing = 0;
        for (int server : servers) {
            if (!reporters.contains(server)) {
                missing++;
            }
        }
        return missing <= copies;
    }
}
