package org.pgraft.pooler;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What a server reports about itself and its cluster.
 *
 * @param generation grows with each recovery from a lost majority
 * @param members the members that have data, by node id; without an address while they do not respond
 */
record Membership(String cluster, long generation, int node, String site, Map<Integer, Optional<Address>> members) {
    /** An address becomes a part of a URL and of the configuration of PgBouncer, so other characters are refused. */
    private static final Pattern MEMBER = Pattern.compile("(\\d{1,9})=(?:([\\w.:%\\[\\]-]+:\\d{1,5})|.*)");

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
}
