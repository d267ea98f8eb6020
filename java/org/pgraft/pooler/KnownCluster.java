package org.pgraft.pooler;

import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What the agent has learned about its cluster: the name, the latest generation, and the addresses of the members. The
 * first answer after a setup decides which cluster that is.
 *
 * <p>No I/O. Not thread-safe.
 */
final class KnownCluster {
    private final List<Address> given;

    /** The node ids by the addresses that the servers have reported. */
    private final Map<Address, Integer> learned = new LinkedHashMap<>();

    /** The addresses that may lead to another cluster or an earlier generation, until their server proves otherwise. */
    private final Set<Address> distrusted = new LinkedHashSet<>();

    /** The last accepted answer at each address. */
    private final Map<Address, ReportedMembers> answers = new HashMap<>();

    /** Empty before the first answer. */
    private String name;

    private long generation;

    /** The node that first reported this generation. */
    private int source;

    /** The site of the pooler; empty until it is known. */
    private String site;

    /** The members according to the last primary. */
    private Set<Integer> members = Set.of();

    /** The removed nodes according to the last primary of this generation. */
    private Set<Integer> removed;

    /**
     * @param given the addresses that the user has specified
     * @param site the site that the user has specified, or an empty text
     * @param saved the result of {@link #saved}, or an empty map
     */
    KnownCluster(List<Address> given, String site, Map<String, String> saved) {
        this.given = given;
        this.site = site.isEmpty() ? saved.getOrDefault("site", "") : site;
        name = saved.getOrDefault("cluster", "");
        generation = Long.parseLong(saved.getOrDefault("generation", "0"));
        source = Integer.parseInt(saved.getOrDefault("source", "0"));
        words(saved.get("members"))
                .forEach(word -> ReportedMembers.parse(word)
                        .forEach((node, address) -> address.ifPresent(found -> learned.put(found, node))));
        words(saved.get("distrusted")).map(Address::parse).forEach(distrusted::add);
        removed = words(saved.get("removed")).map(Integer::valueOf).collect(Collectors.toSet());
    }

    private static Stream<String> words(String text) {
        return text == null || text.isEmpty() ? Stream.empty() : Arrays.stream(text.split(" "));
    }

    /** What must survive a restart. */
    Map<String, String> saved() {
        return Map.of(
                "cluster",
                name,
                "generation",
                Long.toString(generation),
                "source",
                Integer.toString(source),
                "site",
                site,
                "members",
                learned.entrySet().stream()
                        .map(member -> member.getValue() + "=" + member.getKey())
                        .collect(Collectors.joining(" ")),
                "removed",
                removed.stream().sorted().map(String::valueOf).collect(Collectors.joining(" ")),
                "distrusted",
                distrusted.stream().map(Address::toString).collect(Collectors.joining(" ")));
    }

    /** All addresses. The given ones are first, because they are preferred. */
    List<Address> addresses() {
        return Stream.concat(given.stream(), learned.keySet().stream())
                .distinct()
                .toList();
    }

    /** Why a server must not be used; empty if it may be. */
    Optional<String> objection(ReportedMembers server) {
        final String remedy = ". If you have created the cluster again, repeat pgraft pooler setup";
        if (!name.isEmpty() && !name.equals(server.cluster())) {
            return Optional.of(
                    "it belongs to the cluster \"" + server.cluster() + "\", not to \"" + name + "\"" + remedy);
        }
        // Within a generation, a new member can have got the id of a removed one.
        if (server.generation() > generation && removed.contains(server.node())) {
            return Optional.of("it was removed from the cluster" + remedy);
        }
        if (server.generation() < generation) {
            return Optional.of("it has data from before the last recovery (generation " + server.generation()
                    + " instead of " + generation + ")" + remedy);
        }
        return Optional.empty();
    }

    /** Records an answer. Returns whether it changes the generation, so that all other answers are outdated. */
    boolean see(Address address, ReportedMembers server, boolean isPrimary) {
        if (objection(server).isPresent() && !(isPrimary && hasRemovedSource(server))) {
            distrusted.add(address);
            answers.remove(address);
            return false;
        }
        final boolean changed = !name.isEmpty() && server.generation() != generation;
        if (changed || name.isEmpty()) {
            source = server.node();
        }
        if (changed) {
            distrusted.addAll(addresses());
            answers.clear();
            removed = Set.of();
        }
        name = server.cluster();
        generation = server.generation();
        distrusted.remove(address);
        answers.put(address, server);
        return changed;
    }

    /** The agent can have missed a removal, and so have believed the recovery of a removed node. */
    private boolean hasRemovedSource(ReportedMembers primary) {
        return name.equals(primary.cluster())
                && primary.generation() < generation
                && primary.removed().contains(source);
    }

    /** Adds the addresses that a server has reported. Its list can be outdated, so nothing is removed. */
    void addMembers(ReportedMembers server) {
        server.members().forEach((node, address) -> address.ifPresent(found -> learned.put(found, node)));
    }

    /** Takes over the list of the primary. A member that does not respond keeps its addresses. */
    void replaceMembers(ReportedMembers primary) {
        members = primary.members().keySet();
        removed = primary.removed();
        learned.entrySet()
                .removeIf(known -> !members.contains(known.getValue())
                        || primary.members()
                                .get(known.getValue())
                                .filter(address -> !address.equals(known.getKey()))
                                .isPresent());
        addMembers(primary);
        distrusted.retainAll(addresses());
        answers.keySet().retainAll(addresses());
    }

    /** If the pooler has no site yet, it takes that of the first given address that has answered, or of any other. */
    void chooseSite() {
        if (site.isEmpty()) {
            site = addresses().stream()
                    .filter(answers::containsKey)
                    .map(address -> answers.get(address).site())
                    .findFirst()
                    .orElse("");
        }
    }

    boolean isDistrusted(Address address) {
        return distrusted.contains(address);
    }

    /** Whether the server has answered, and the last primary has listed it. */
    boolean isMember(Address address) {
        return answers.containsKey(address) && members.contains(node(address));
    }

    boolean isAtOwnSite(Address address) {
        return answers.containsKey(address) && answers.get(address).site().equals(site);
    }

    /** Whether two addresses are known to lead to the same server. */
    boolean isSameServer(Address one, Address other) {
        return node(one) != 0 && node(one) == node(other);
    }

    /** 0 if it is unknown. */
    private int node(Address address) {
        return answers.containsKey(address) ? answers.get(address).node() : learned.getOrDefault(address, 0);
    }
}
