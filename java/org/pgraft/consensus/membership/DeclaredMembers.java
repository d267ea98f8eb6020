package org.pgraft.consensus.membership;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import org.pgraft.consensus.group.Member;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.runtime.EngineStatus.Health;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.node.runtime.NodeLabels;
import org.pgraft.shared.os.ConfigException;
import org.pgraft.shared.os.HostPort;

/**
 * The list in {@code pgraft.members_file}, and the changes that make the members match it.
 *
 * <p>Each member has a copy of the list, and these change at different times. So a list alone changes nothing: a server
 * is added only if it runs, and a member is removed only if it has stopped or has lost its files. A leader with an old
 * list therefore does not undo the work of one with the new list.
 *
 * <p>Immutable.
 *
 * @param addresses {@code host:port} of the peer port, by node id
 */
public record DeclaredMembers(Map<Integer, String> addresses) {
    private static final String SETTING = "pgraft.members_file";
    private static final String HINT = "Write one line for each member, for example 1=db1:7001.";

    /** What a member needs. */
    enum Kind {
        /** It is not listed, and has stopped. */
        REMOVE,
        /** It is not listed, and silent. But its site may have taken over, and only members can fence this cluster. */
        KEEP,
        /** It is listed, but does not respond. If it has lost its files, it is removed, and so needs {@link #ADD}. */
        CHECK,
        /** It is listed, but no member. It becomes a learner, and votes when it has the data. */
        ADD
    }

    record Step(Kind kind, Member member) {}

    public DeclaredMembers {
        addresses = Map.copyOf(addresses);
    }

    /** @throws ConfigException if the file cannot be read, or is invalid */
    public static DeclaredMembers read(Path file) throws ConfigException {
        try {
            return parse(Files.readString(file));
        } catch (IOException e) {
            throw new ConfigException("could not read " + SETTING + ": " + e, HINT);
        }
    }

    /** Parses lines of the form {@code id=host:port}. Empty lines and those that begin with # are ignored. */
    static DeclaredMembers parse(String text) throws ConfigException {
        final Map<Integer, String> addresses = new HashMap<>();
        for (String line : text.lines().map(String::strip).toList()) {
            if (line.isEmpty() || line.startsWith("#")) {
                continue;
            }
            if (!line.matches("[1-9]\\d{0,8}=\\S+:\\d+")) {
                throw new ConfigException("invalid line in " + SETTING + ": \"" + line + "\"", HINT);
            }
            final String[] parts = line.split("=", 2);
            final HostPort peer = HostPort.parse(parts[1], SETTING);
            final String address = HostPort.format(peer.host(), peer.port());
            if (addresses.containsValue(address) || addresses.put(Integer.valueOf(parts[0]), address) != null) {
                throw new ConfigException("duplicate id or address in " + SETTING + ": \"" + line + "\"", HINT);
            }
        }
        if (addresses.isEmpty() || addresses.size() > Limits.MEMBERS_MAX) {
            throw new ConfigException(SETTING + " must list between 1 and " + Limits.MEMBERS_MAX + " members", HINT);
        }
        return new DeclaredMembers(addresses);
    }

    /**
     * The steps that are due; each can be taken alone.
     *
     * @param mayTakeOver whether a node belongs to a site that may take over
     * @throws ConfigException if the list contradicts the members. It can be that of another cluster
     */
    List<Step> steps(List<MemberStatus> members, IntPredicate mayTakeOver) throws ConfigException {
        final List<Step> steps = new ArrayList<>();
        final Map<Integer, String> missing = new TreeMap<>(addresses);
        for (MemberStatus status : members) {
            final Member member = new Member(status.nodeId(), HostPort.format(status.host(), status.port()));
            final String listed = missing.remove(member.node());
            if (listed != null && !listed.equals(member.address())) {
                throw new ConfigException(
                        SETTING + " has another address for " + NodeLabels.of(member.node(), status.name())
                                + " than the cluster",
                        "Use " + member.address() + ", or give a new server a new id.");
            }
            if (status.health() == Health.UNREACHABLE || status.health() == Health.REINSTALLED) {
                final boolean kept = status.health() == Health.UNREACHABLE && mayTakeOver.test(member.node());
                steps.add(new Step(listed != null ? Kind.CHECK : kept ? Kind.KEEP : Kind.REMOVE, member));
            }
        }
        missing.forEach((node, address) -> steps.add(new Step(Kind.ADD, new Member(node, address))));
        return steps;
    }
}
