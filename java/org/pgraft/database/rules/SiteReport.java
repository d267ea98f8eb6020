package org.pgraft.database.rules;

import java.util.Map;
import org.pgraft.node.settings.FailoverSettings;

/**
 * What the rules for {@link Sites} and votes need to know about a member. Immutable.
 *
 * @param name its site
 * @param readOnly whether it has joined as read-only
 * @param mayLead whether its server can become the primary when the member has a vote
 * @param cold whether its engine has not known a serving primary since its start
 * @param rebooted whether its machine had restarted before that start
 * @param configured whether its server needs no restart for the configuration that it has received at its start
 * @param roundTripMillis the shortest of its last round trips to the leader
 * @param warmingUp whether its engine has just started, so that its round trips can still become much shorter
 * @param connections by node id, whether it can connect to another member; absent if that was not tested yet
 */
public record SiteReport(
        String name,
        boolean readOnly,
        boolean mayLead,
        boolean cold,
        boolean rebooted,
        boolean configured,
        int roundTripMillis,
        boolean warmingUp,
        Map<Integer, Boolean> connections) {
    /** A member of a running cluster without sites. */
    public static final SiteReport DEFAULT =
            new SiteReport(FailoverSettings.DEFAULT_SITE, false, true, false, false, true, 0, false, Map.of());

    public SiteReport {
        connections = Map.copyOf(connections);
    }
}
