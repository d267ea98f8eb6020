package org.pgraft.consensus.peer;

import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.pgraft.consensus.group.Follower;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.node.runtime.EngineStatus.Health;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.shared.os.HostPort;

/**
 * The status of each member. The leader collects it from its log appenders and from the reports of the members. It
 * returns the result to each of them, so that every node can show it. A node without a leader shows the configuration,
 * and everything else as unknown.
 *
 * <p>Thread-safe: the maps are concurrent, and the received view is immutable.
 */
public final class PeerStatusTable {
    private static final long UNKNOWN = -1;

    /** The status that a member has reported. */
    public record Report(long term, long appliedIndex, long storeBytes, long uptimeMillis, long receivedNanos) {}

    /** The status of the members from the leader, and when this node received it, on this node's clock. */
    public record View(List<MemberStatus> members, long asOfNanos) {
        /**
         * The status of these members and of the learners. After a change of the members, the status from the leader
         * can be two seconds older than the configuration of this node.
         *
         * @param configured the members, with unknown status
         */
        public View forMembers(List<MemberStatus> configured) {
            final Map<Integer, MemberStatus> current = new LinkedHashMap<>();
            configured.forEach(member -> current.put(member.nodeId(), member));
            for (MemberStatus member : members) {
                final MemberStatus known = current.get(member.nodeId());
                if (known != null && known.voter() == member.voter()) {
                    current.put(member.nodeId(), member);
                } else if (!member.voter()) {
                    current.putIfAbsent(member.nodeId(), member);
                }
            }
            return new View(List.copyOf(current.values()), asOfNanos);
        }
    }

    private static final View EMPTY = new View(List.of(), 0);

    private final Map<Integer, Report> reports = new ConcurrentHashMap<>();
    /** When each member was first contacted since this node became the leader, or since it became a member. */
    private final Map<Integer, Long> asked = new ConcurrentHashMap<>();
    /** When a server with another directory last responded in place of the member. */
    private final Map<Integer, Long> reinstalled = new ConcurrentHashMap<>();

    private final LogProgress progress = new LogProgress();
    private volatile View received = EMPTY;

    /** Called when a lease request is sent to a member. */
    public void asked(int member, long nowNanos) {
        asked.putIfAbsent(member, nowNanos);
    }

    /** Called when a member has reported its status. */
    public void reported(int member, Report report) {
        asked.putIfAbsent(member, report.receivedNanos());
        reports.put(member, report);
    }

    /** Called when a server with another directory has responded in place of a member. */
    public void reinstalled(int member, long nowNanos) {
        reinstalled.put(member, nowNanos);
    }

    /** Called when the leader has returned the status of the members. */
    public void received(List<MemberStatus> members, long nowNanos) {
        received = new View(members, nowNanos);
    }

    /** Clears everything. Called when this node no longer knows the leader. */
    public void forget() {
        received = EMPTY;
        reports.clear();
        asked.clear();
        reinstalled.clear();
        progress.clear();
    }

    public View received() {
        return received;
    }

    /**
     * The status of the members, on the leader.
     *
     * @param self status of this node
     * @param names names of the nodes
     * @param reachableNanos a member is reachable if it has responded within this time
     */
    public List<MemberStatus> leaderView(
            RaftGroup group, MemberStatus self, Map<Integer, String> names, long nowNanos, long reachableNanos) {
        final Map<Integer, InetSocketAddress> configured = group.members();
        final List<Follower> followers = group.followers();
        final Set<Integer> learners = group.learners();
        // They receive no lease requests.
        learners.forEach(id -> asked(id, nowNanos));
        group.log().ifPresent(log -> progress.committed(log.committedIndex(), nowNanos));
        final List<MemberStatus> members = new ArrayList<>();
        configured.forEach((id, address) -> members.add(
                id == self.nodeId()
                        ? self
                        : member(
                                id,
                                address,
                                !learners.contains(id),
                                find(followers, id),
                                names.getOrDefault(id, ""),
                                nowNanos,
                                reachableNanos)));
        removeFormerMembers(members);
        for (Follower follower : followers) {
            if (!configured.containsKey(follower.member().node())) {
                members.add(learner(follower, names, nowNanos, reachableNanos / 1_000_000));
            }
        }
        return members;
    }

    private static Follower find(List<Follower> followers, int id) {
        return followers.stream()
                .filter(follower -> follower.member().node() == id)
                .findFirst()
                .orElse(null);
    }

    /** @param follower null if the leader does not send its log to this member yet */
    private MemberStatus member(
            int id,
            InetSocketAddress address,
            boolean voter,
            Follower follower,
            String name,
            long nowNanos,
            long reachableNanos) {
        final Report report = reports.get(id);
        final long silentMillis = report == null ? UNKNOWN : silentMillis(report, follower, nowNanos);
        final Boolean reachable = reachable(id, report, silentMillis, nowNanos, reachableNanos);
        final boolean answers = Boolean.TRUE.equals(reachable);
        final long matchIndex = follower == null ? UNKNOWN : follower.matchIndex();
        return new MemberStatus(
                id,
                name,
                address.getHostString(),
                address.getPort(),
                voter,
                reachable,
                matchIndex,
                follower == null ? UNKNOWN : follower.nextIndex(),
                silentMillis,
                answers ? report.appliedIndex() : UNKNOWN,
                answers ? report.storeBytes() : UNKNOWN,
                answers ? report.term() : UNKNOWN,
                answers ? report.uptimeMillis() : UNKNOWN,
                isReinstalled(id, nowNanos, reachableNanos)
                        ? Health.REINSTALLED
                        : health(reachable, matchIndex, nowNanos));
    }

    private Health health(Boolean reachable, long matchIndex, long nowNanos) {
        if (reachable == null) {
            return Health.UNKNOWN;
        }
        return reachable ? progress.of(matchIndex, nowNanos) : Health.UNREACHABLE;
    }

    private boolean isReinstalled(int member, long nowNanos, long reachableNanos) {
        final Long seen = reinstalled.get(member);
        final Report report = reports.get(member);
        return seen != null
                && nowNanos - seen <= reachableNanos
                && (report == null || seen - report.receivedNanos() > 0);
    }

    /**
     * Removes the records of former members. A removed node may be added again with the same id, and must not appear as
     * unreachable then.
     */
    private void removeFormerMembers(List<MemberStatus> members) {
        final Predicate<Integer> isFormer = id -> members.stream().noneMatch(member -> member.nodeId() == id);
        asked.keySet().removeIf(isFormer);
        reports.keySet().removeIf(isFormer);
        reinstalled.keySet().removeIf(isFormer);
    }

    /** The status of a node that is catching up. It does not report, so only its log position is known. */
    private MemberStatus learner(Follower follower, Map<Integer, String> names, long nowNanos, long reachableMillis) {
        final int id = follower.member().node();
        final InetSocketAddress address = HostPort.parse(follower.member().address());
        final long silent = follower.silentMillis();
        // Before the first response, this is the time since the leader has started to send its log.
        final boolean answered = follower.matchIndex() >= 0 || silent <= reachableMillis;
        final Boolean reachable = answered ? Boolean.valueOf(silent <= reachableMillis) : null;
        return new MemberStatus(
                id,
                names.getOrDefault(id, ""),
                address.getHostString(),
                address.getPort(),
                false,
                reachable,
                follower.matchIndex(),
                follower.nextIndex(),
                answered ? silent : UNKNOWN,
                UNKNOWN,
                UNKNOWN,
                UNKNOWN,
                UNKNOWN,
                health(reachable, follower.matchIndex(), nowNanos));
    }

    /**
     * The time since the last response. Idle members report rarely, but they also respond to log messages.
     *
     * @param follower null if the leader does not send its log to this member yet
     */
    private static long silentMillis(Report report, Follower follower, long nowNanos) {
        final long sinceReport = (nowNanos - report.receivedNanos()) / 1_000_000;
        return follower == null ? sinceReport : Math.min(sinceReport, follower.silentMillis());
    }

    /** Null until the member has responded, or has had enough time to respond. */
    private Boolean reachable(int member, Report report, long silentMillis, long nowNanos, long reachableNanos) {
        final Long since = asked.get(member);
        // Ignore responses from before the node was removed and added again.
        if (report != null && since != null && report.receivedNanos() - since >= 0) {
            return silentMillis <= reachableNanos / 1_000_000;
        }
        return (since == null || nowNanos - since <= reachableNanos) ? null : Boolean.FALSE;
    }

    /** The members of the configuration, with unknown status. */
    public static List<MemberStatus> configured(RaftGroup group, Map<Integer, String> names) {
        final List<MemberStatus> members = new ArrayList<>();
        group.members()
                .forEach((id, address) -> members.add(new MemberStatus(
                        id,
                        names.getOrDefault(id, ""),
                        address.getHostString(),
                        address.getPort(),
                        !group.learners().contains(id),
                        null,
                        UNKNOWN,
                        UNKNOWN,
                        UNKNOWN,
                        UNKNOWN,
                        UNKNOWN,
                        UNKNOWN,
                        UNKNOWN,
                        Health.UNKNOWN)));
        return members;
    }
}
