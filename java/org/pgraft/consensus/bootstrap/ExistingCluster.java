package org.pgraft.consensus.bootstrap;

import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.runtime.NodeLabels;
import org.pgraft.node.settings.ClusterMember;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.os.HostPort;

/**
 * Detects whether a cluster with this node's cluster id already exists, while this node is not a member of one.
 * Creating a second one would lead to two leaders, because the Raft group id is derived from the cluster id.
 *
 * <p>If this node lost its directory, its old cluster still lists it, and the members contact it: the leader at least
 * once per second, candidates once in an election timeout. Members that are down or cannot reach this node are not
 * detected.
 *
 * <p>Thread-safe.
 */
public final class ExistingCluster {
    /** Candidates wait for a random time between attempts, up to two election timeouts. */
    private static final int ELECTION_TIMEOUTS = 2;

    private record Contact(int node, long nanos) {}

    private final Settings settings;
    private final BootClock clock;
    private final long contactNanos;

    /**
     * Members that bootstrap the cluster together with this node. They may have started already, and are asked instead.
     */
    private final Set<Integer> initialMembers;

    private volatile long listeningSince;
    private volatile boolean listening;
    private volatile Contact contact;
    private volatile int configured;

    public ExistingCluster(Settings settings, BootClock clock) {
        this.settings = settings;
        this.clock = clock;
        this.contactNanos = ELECTION_TIMEOUTS * TimeUnit.MILLISECONDS.toNanos(settings.electionTimeoutMillis());
        this.initialMembers =
                settings.initialMembers().stream().map(ClusterMember::nodeId).collect(Collectors.toUnmodifiableSet());
    }

    /** Called when the peer port is open; only the first call has an effect. */
    public void startedListening() {
        if (!listening) {
            listeningSince = clock.nanos();
            listening = true;
        }
    }

    /** Called for a message that only members of a cluster with this cluster id send. */
    public void contactedBy(int node) {
        if (node != settings.nodeId() && !initialMembers.contains(node)) {
            contact = new Contact(node, clock.nanos());
        }
    }

    /**
     * A peer of {@code pgraft.initial_cluster} is a member of a cluster that does not include this node's directory.
     */
    void foundMember(int peer) {
        configured = peer;
    }

    /** Whether {@link #foundMember} was called for this peer. */
    boolean hasFound(int peer) {
        return configured == peer;
    }

    /** Whether an existing cluster was detected. */
    boolean isKnown() {
        return configured != 0 || isContacted();
    }

    private boolean isContacted() {
        final Contact last = contact;
        return last != null && clock.nanos() - last.nanos() <= contactNanos;
    }

    /** Whether the answer is known: a cluster was detected, or this node has listened for long enough. */
    public boolean isDecided() {
        return isKnown() || (listening && clock.nanos() - listeningSince >= contactNanos);
    }

    /** Why this node must not create a cluster; empty if it may. */
    public Optional<Failure> objection() {
        final int peer = configured;
        if (peer != 0) {
            return Optional.of(exists(
                    "It has the member " + new NodeLabels(settings::nameOf).of(peer) + " of pgraft.initial_cluster."));
        }
        final Contact last = contact;
        return isContacted()
                ? Optional.of(exists("Its member " + new NodeLabels(settings::nameOf).of(last.node())
                        + " contacts this node as another member."))
                : Optional.empty();
    }

    /** The status message of this node if a cluster exists; otherwise empty. */
    public Optional<String> describe() {
        return isKnown()
                ? Optional.of("is not a member of cluster \"" + settings.clusterId() + "\", which already exists; run "
                        + replaceCommand() + " on a member")
                : Optional.empty();
    }

    /** What else an operator can do about {@link #describe}: the other member can belong to an earlier cluster. */
    public String hint() {
        return isKnown() ? Errors.FORM_AGAIN : "";
    }

    private String replaceCommand() {
        return Errors.replaceCommand(settings.nodeId(), HostPort.format(settings.advertisedHost(), settings.port()));
    }

    private Failure exists(String detail) {
        return Errors.clusterExists(settings.clusterId(), detail, replaceCommand());
    }
}
