package org.pgraft.consensus.peer;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.shared.os.DiskSpeed;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the members whose disks are slow. Such a member reports regularly to all others, not only to the leader,
 * because slow disks matter most when there is no leader. Members with normal disks send nothing.
 *
 * <p>Thread-safe. One thread calls {@link #check}, which blocks while the disk is slow.
 */
public final class SlowDisks {
    private static final Logger LOG = LoggerFactory.getLogger(SlowDisks.class);

    /** How long a report is valid. The next one follows after a second and an fsync. */
    private static final long VALID_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final int self;
    private final byte[] message;
    private final DiskSpeed own;
    private final Path directory;
    private final Supplier<Map<Integer, InetSocketAddress>> members;
    private final PeerClients clients;
    private final BootClock clock;
    private final Map<Integer, Long> reportedNanos = new ConcurrentHashMap<>();
    private boolean logged;

    /**
     * @param directory the directory of the engine
     * @param members addresses of all members, including this node
     */
    public SlowDisks(
            int self,
            UUID cluster,
            DiskSpeed own,
            Path directory,
            Supplier<Map<Integer, InetSocketAddress>> members,
            PeerClients clients,
            BootClock clock) {
        this.self = self;
        this.message = new PeerMessage(PeerMessage.Kind.SLOW_DISK, cluster, self, ByteBuffer.allocate(0)).encode();
        this.own = own;
        this.directory = directory;
        this.members = members;
        this.clients = clients;
        this.clock = clock;
    }

    /** Reports to the other members if the disk of this node is slow. Called once per second. */
    public void check() {
        final boolean slow = own.isSlow();
        if (slow && !logged) {
            LOG.warn("the disk of \"{}\" is slow: an fsync took {} ms", directory, own.lastMillis());
        } else if (logged && !slow) {
            LOG.info("the disk of \"{}\" is no longer slow", directory);
        }
        logged = slow;
        members.get().forEach((node, address) -> {
            if (slow && node != self) {
                // If the message is lost, the next one follows.
                clients.call(address, message, VALID_NANOS);
            }
        });
        try {
            own.measureAgain(directory);
        } catch (IOException e) {
            // If the disk has failed, the next write of the Raft log reports that.
            LOG.debug("could not measure the speed of the disk: {}", e.toString());
        }
    }

    /** Called when a node has reported that its disk is slow. */
    public void reported(int node) {
        if (members.get().containsKey(node)) {
            reportedNanos.put(node, clock.nanos());
        }
    }

    /** The ids of the members whose disks are slow, in ascending order. */
    public Set<Integer> nodes() {
        final long now = clock.nanos();
        reportedNanos.values().removeIf(since -> now - since > VALID_NANOS);
        final Set<Integer> nodes = new TreeSet<>(reportedNanos.keySet());
        if (own.isSlow()) {
            nodes.add(self);
        }
        return nodes;
    }
}
