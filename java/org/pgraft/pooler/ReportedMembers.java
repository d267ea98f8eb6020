package org.pgraft.pooler;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What a server reports about itself and its cluster.
 *
 * @param generation grows with each recovery from a lost majority
 * @param members the members that have data, by node id; without an address while they do not respond
 * @param removed the nodes whose removal the cluster has committed
 */
record ReportedMembers(
        String cluster,
        long generation,
        int node,
        String site,
        Map<Integer, Optional<Address>> members,
        Set<Integer> removed) {
    /** An address becomes a part of a URL and of the configuration of PgBouncer, so other characters are refused. */
    private static final Pattern MEMBER = Pattern.compile("(\\d{1,9})=(?:([\\w.:%\\[\\]-]+:\\d{1,5})|.*)");

    private static final Pattern REMOVED = Pattern.compile("(\\d{1,9}):removed");

    /** Reads the column {@code members} of {@code pgraft_pooler_poll()}. */
    static Map<Integer, Optional<Address>> parse(String text) {
        final Map<Integer, Optional<Address>> members = new LinkedHashMap<>();
        for (String word : text.split(" ")) {
            final Matcher member = MEMBER.matcher(word);
            if (member.matches()) {
                members.put(
                        Integer.valueOf(member.group(1)),
                        Optional.ofNullable(member.group(2)).map(Address::parse));
            }
        }
        return members;
    }

    /** Reads the removed nodes in the same column. */
    static Set<Integer> parseRemoved(String text) {
        return Stream.of(text.split(" "))
                .map(REMOVED::matcher)
                .filter(Matcher::matches)
                .map(word -> Integer.valueOf(word.group(1)))
                .collect(Collectors.toSet());
    }
}
