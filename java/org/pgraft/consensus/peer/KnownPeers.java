package org.pgraft.consensus.peer;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.node.proto.PeerProtos.AnnouncementProto;
import org.pgraft.node.proto.PeerProtos.MemberAddressProto;
import org.pgraft.node.proto.PeerProtos.MemberIdsProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.shared.os.HostPort;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether a node is a member, so that this node accepts its messages. The members of this node's own
 * configurations are. But a node that was down during a membership change does not know the newest member, which may be
 * the leader (Raft paper, section 6: servers accept AppendEntries from a leader that is not in their configuration). So
 * this class asks the known members about unknown nodes, and accepts the nodes that they name for 60 s. A removed
 * member is accepted for the same time, because a leader that removes itself must still announce that this is
 * committed. A node without a configuration accepts all nodes.
 *
 * <p>Thread-safe, never blocks. An unknown node is rejected while the request to the members is in flight; the sender
 * tries again.
 */
public final class KnownPeers {
    private static final Logger LOG = LoggerFactory.getLogger(KnownPeers.class);
    private static final long ASK_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final long CALL_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final long ACCEPTED_NANOS = TimeUnit.SECONDS.toNanos(60);
    private static final int MEMBERS_MAX = 1000;

    /** How often {@link #contactMembers} is called within an election timeout. */
    public static final int CONTACTS_PER_ELECTION_TIMEOUT = 3;

    /**
     * A member is silent if it has not responded to this number of requests in a row. The first one was then sent an
     * election timeout ago. Requests are counted instead of time, so a pause of this process makes no member silent.
     */
    private static final int SILENT_REQUESTS = CONTACTS_PER_ELECTION_TIMEOUT + 1;

    private final int self;
    private final UUID cluster;
    private final Supplier<Map<Integer, InetSocketAddress>> members;
    private final PeerClients clients;
    private final BootClock clock;

    /** When another member last named the node, or when it was last in this node's configuration. */
    private final Map<Integer, Long> named = new ConcurrentHashMap<>();

    /** Number of requests of {@link #contactMembers} since each member has last responded. */
    private final Map<Integer, Integer> unanswered = new ConcurrentHashMap<>();

    private final AtomicLong mayAskAt = new AtomicLong(Long.MIN_VALUE);

    /**
     * @param members addresses of all members of the current configurations, including this node; empty if there is
     *     none
     */
    public KnownPeers(
            int self,
            UUID cluster,
            Supplier<Map<Integer, InetSocketAddress>> members,
            PeerClients clients,
            BootClock clock) {
        this.self = self;
        this.cluster = cluster;
        this.members = members;
        this.clients = clients;
        this.clock = clock;
    }

    /** Whether the node is a member, as far as this node knows. */
    public boolean include(int node) {
        final Map<Integer, InetSocketAddress> known = members.get();
        if (known.isEmpty()) {
            return true;
        }
        final long now = clock.nanos();
        if (known.containsKey(node)) {
            named.put(node, now);
            return true;
        }
        final Long since = named.get(node);
        if (since != null && now - since < ACCEPTED_NANOS) {
            return true;
        }
        ask(known, now);
        return false;
    }

    private void ask(Map<Integer, InetSocketAddress> known, long now) {
        final long mayAsk = mayAskAt.get();
        if (now < mayAsk || !mayAskAt.compareAndSet(mayAsk, now + ASK_INTERVAL_NANOS)) {
            return;
        }
        askAll(known);
    }

    /**
     * Contacts all other members. Called several times per election timeout while there is no leader. So this node soon
     * detects that a member is reachable again, and a server that has lost its directory learns that its cluster exists
     * ({@code ExistingCluster}).
     */
    public void contactMembers() {
        final Map<Integer, InetSocketAddress> known = members.get();
        for (int id : known.keySet()) {
            if (id != self) {
                unanswered.merge(id, 1, Integer::sum);
            }
        }
        askAll(known);
    }

    /**
     * Connects to all members, so that neither an election nor the first request to a new leader needs a TLS handshake.
     * Called regularly.
     *
     * @param hasLeader until there is a leader, only the connections for votes are worth their CPU time
     */
    public void keepConnected(boolean hasLeader) {
        keepConnected(clients);
        if (hasLeader) {
            keepConnected(clients.bulk());
        }
    }

    private void keepConnected(PeerClients connections) {
        members.get().forEach((id, address) -> {
            if (id != self
                    && (!connections.connected(address)
                            || connections.failure(address).isPresent())) {
                // The member closes a connection on which it receives nothing.
                connections.call(address, request(cluster, self), CALL_NANOS);
            }
        });
    }

    /**
     * Called when a node reports that it is starting. If its machine has failed, the connection to it still seems to be
     * open. The next message finds that out, and that should not be a vote request.
     */
    public void starting(int node) {
        Optional.ofNullable(members.get().get(node))
                .ifPresent(address -> clients.call(address, request(cluster, self), CALL_NANOS));
    }

    /** Resets the numbers of unanswered requests. Called while there is a leader, because no requests are sent then. */
    public void endContact() {
        unanswered.clear();
    }

    /** The members that do not respond to {@link #contactMembers}. */
    public Set<Integer> silent() {
        final Set<Integer> silent = new HashSet<>(members.get().keySet());
        silent.removeIf(id -> unanswered.getOrDefault(id, 0) < SILENT_REQUESTS);
        return silent;
    }

    /** Why a member has not responded to the last request; empty if it has, or if that is not known yet. */
    public Optional<ConnectionFailure> failure(int node) {
        return Optional.ofNullable(members.get().get(node)).flatMap(clients::failure);
    }

    private void askAll(Map<Integer, InetSocketAddress> known) {
        final byte[] request = request(cluster, self);
        known.forEach((id, address) -> {
            if (id != self) {
                clients.callWhenReachable(address, request, CALL_NANOS)
                        .whenComplete((bytes, failure) -> handleResponse(id, bytes, failure));
            }
        });
    }

    /** Encodes a request for the members. */
    public static byte[] request(UUID cluster, int self) {
        return new PeerMessage(PeerMessage.Kind.MEMBERS, cluster, self, ByteBuffer.allocate(0)).encode();
    }

    /**
     * Encodes a request with which the leader also tells the members, by their addresses, to a node that does not
     * participate yet.
     */
    public static byte[] announcement(UUID cluster, int self, Map<Integer, InetSocketAddress> members) {
        final AnnouncementProto.Builder out = AnnouncementProto.newBuilder();
        members.forEach((id, address) -> out.addMembers(MemberAddressProto.newBuilder()
                .setNode(id)
                .setAddress(HostPort.format(address.getHostString(), address.getPort()))));
        return new PeerMessage(PeerMessage.Kind.MEMBERS, cluster, self, Messages.encode(out)).encode();
    }

    /** Decodes the members in a request, by node id; empty if there are none. */
    public static Map<Integer, String> announced(ByteBuffer request) throws PgraftException {
        final Map<Integer, String> members = new HashMap<>();
        if (request.hasRemaining()) {
            Messages.decode(request, AnnouncementProto.parser(), "list of members")
                    .getMembersList()
                    .forEach(member -> members.put(member.getNode(), member.getAddress()));
        }
        return members;
    }

    private void handleResponse(int by, byte[] bytes, Throwable failure) {
        if (failure != null) {
            LOG.debug("member {} did not return the list of members: {}", by, failure.toString());
            return;
        }
        unanswered.remove(by);
        try {
            final Answer answer = Answer.decode(bytes);
            if (answer.verdict() == Verdict.ANSWERED) {
                final long now = clock.nanos();
                named.values().removeIf(since -> now - since >= ACCEPTED_NANOS);
                decode(answer.body()).forEach(id -> named.put(id, now));
            }
        } catch (PgraftException e) {
            LOG.warn("could not decode the list of members from member {}", by);
        }
    }

    /** Encodes the ids of the members. */
    public static ByteBuffer encode(Set<Integer> ids) {
        return Messages.encode(MemberIdsProto.newBuilder().addAllNodes(ids));
    }

    /** The reverse of {@link #encode}. */
    public static List<Integer> decode(ByteBuffer bytes) throws PgraftException {
        final MemberIdsProto in = Messages.decode(bytes, MemberIdsProto.parser(), "list of members");
        if (in.getNodesCount() > MEMBERS_MAX) {
            throw PgraftException.malformed("list of members");
        }
        return in.getNodesList();
    }
}
