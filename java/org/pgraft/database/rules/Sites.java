package org.pgraft.database.rules;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The sites of the members. The active site is that of the last primary. Its members vote, and during a planned switch
 * those of the target, too. Immutable.
 *
 * @param names the site of each member that has reported one
 * @param readOnly the members that have joined as read-only
 * @param target the site that shall take over; empty for none
 * @param waived whether the next election need not wait for an answer of another site
 */
public record Sites(Map<Integer, String> names, Set<Integer> readOnly, String target, boolean waived) {
    /** No member has reported its site. */
    public static final Sites NONE = new Sites(Map.of(), Set.of(), "", false);

    public Sites {
        names = Map.copyOf(names);
        readOnly = Set.copyOf(readOnly);
    }

    /** The site of a member; empty if it is unknown. */
    public String of(int node) {
        return names.getOrDefault(node, "");
    }

    /** The members of a site. */
    public Set<Integer> members(String site) {
        return names.keySet().stream().filter(node -> of(node).equals(site)).collect(Collectors.toSet());
    }

    /** The names of all sites, in alphabetical order. */
    public List<String> all() {
        return names.values().stream().distinct().sorted().toList();
    }

    /** Whether a site only serves reads. */
    public boolean isReadOnly(String site) {
        return readOnly.containsAll(members(site));
    }

    /** Whether a member is at a site that may replace the active one by a recovery. */
    public boolean mayTakeOver(int node, String active) {
        return !of(node).isEmpty() && !of(node).equals(active) && !isReadOnly(of(node));
    }

    /**
     * Records what the members report, and forgets former members. A voter keeps its site. Otherwise one wrong setting
     * on the primary would take the votes of all others.
     */
    public Sites seen(Set<Integer> members, Set<Integer> voters, Map<Integer, ServerReport> reports) {
        final Map<Integer, String> sites = new HashMap<>(names);
        final Set<Integer> reading = new HashSet<>(readOnly);
        reports.forEach((node, server) -> {
            if (!voters.contains(node) || !names.containsKey(node)) {
                sites.put(node, server.member().site().name());
            }
            reading.remove(node);
            if (server.member().site().readOnly()) {
                reading.add(node);
            }
        });
        sites.keySet().retainAll(members);
        reading.retainAll(members);
        return new Sites(sites, reading, target, waived);
    }

    public Sites withTarget(String site) {
        return new Sites(names, readOnly, site, waived);
    }

    public Sites withWaived(boolean wanted) {
        return new Sites(names, readOnly, target, wanted);
    }
}
