package org.pgraft.consensus.bootstrap;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;
import org.pgraft.consensus.peer.KnownPeers;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.node.identity.ClusterGeneration;
import org.pgraft.node.identity.Identity;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.proto.PeerProtos.GenerationProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.BootClock;
import org.pgraft.shared.os.HostPort;
import org.pgraft.store.MemberRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether the notice of a later generation counts. It does not if this generation has committed the removal of
 * its sender. A member that has missed the removal would enter the later generation, and then fence all others. So it
 * first asks the voters. Their silence prevents nothing.
 *
 * <p>Thread-safe. {@link #accepts} blocks for up to two seconds.
 */
public final class RemovedSenders {
    private static final Logger LOG = LoggerFactory.getLogger(RemovedSenders.class);
    private static final long CALL_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** A leader repeats its notice every few seconds. */
    private static final long REPORTED_NANOS = TimeUnit.SECONDS.toNanos(20);

    /**
     * The recovery that a removed member has reported.
     *
     * @param member its name
     * @param receivedNanos when its last notice has arrived
     */
    public record Report(String member, Instant recovered, long receivedNanos) {}

    private final UUID cluster;
    private final IdentityFiles identity;
    private final IntFunction<Optional<MemberRecord>> table;
    private final BiPredicate<Set<UUID>, UUID> mayFence;
    private final BooleanSupplier leads;
    private final PeerClients clients;
    private final BootClock clock;
    private final AtomicBoolean asking = new AtomicBoolean();

    private volatile Optional<Report> last = Optional.empty();

    /**
     * @param table the member table, as far as it can be read
     * @param mayFence the rule, for the removed directories and that of the sender
     * @param leads whether this node has the leader lease, and so knows all removals
     */
    public RemovedSenders(
            UUID cluster,
            IdentityFiles identity,
            IntFunction<Optional<MemberRecord>> table,
            BiPredicate<Set<UUID>, UUID> mayFence,
            BooleanSupplier leads,
            PeerClients clients,
            BootClock clock) {
        this.cluster = cluster;
        this.identity = identity;
        this.table = table;
        this.mayFence = mayFence;
        this.leads = leads;
        this.clients = clients;
        this.clock = clock;
    }

    /** Whether the member table shows that a node id belongs to no member any more. */
    public boolean includes(int node) {
        return table.apply(node).filter(MemberRecord::removed).isPresent();
    }

    /** Empty unless a removed member still reports a recovery. */
    public Optional<Report> report() {
        return last.filter(report -> clock.nanos() - report.receivedNanos() < REPORTED_NANOS);
    }

    /** Whether this node must enter the generation now. Senders repeat their notices. */
    boolean accepts(GenerationProto notice) {
        if (isFromRemoved(notice)) {
            record(notice);
            return false;
        }
        if (leads.getAsBoolean()) {
            return true;
        }
        // A voter that has entered the generation responds with another notice.
        if (!asking.compareAndSet(false, true)) {
            return false;
        }
        try {
            if (ask(notice).stream().noneMatch(CompletableFuture::join)) {
                return true;
            }
            remember(notice);
            return false;
        } finally {
            asking.set(false);
        }
    }

    /** The voters can be silent when the next notice arrives. */
    private void remember(GenerationProto notice) {
        record(notice);
        try {
            identity.rememberRemoved(Map.of(
                    notice.getSender(),
                    Messages.uuid(true, notice.getSenderDirectory()).orElseThrow()));
        } catch (IOException e) {
            LOG.warn("could not write the removed members to the identity file: {}", e.toString());
        }
    }

    private boolean isFromRemoved(GenerationProto notice) {
        final Set<UUID> removed = new HashSet<>(identity.identity().removed().values());
        table.apply(notice.getSender())
                .filter(MemberRecord::removed)
                .ifPresent(known -> removed.add(known.directory()));
        return Messages.uuid(notice.hasSenderDirectory(), notice.getSenderDirectory())
                .filter(sender -> !mayFence.test(removed, sender))
                .isPresent();
    }

    private void record(GenerationProto notice) {
        final Report report = new Report(
                table.apply(notice.getSender())
                        .map(MemberRecord::name)
                        .filter(name -> !name.isEmpty())
                        .orElse("node " + notice.getSender()),
                ClusterGeneration.time(notice.getGeneration()),
                clock.nanos());
        if (report().isEmpty()) {
            LOG.warn("ignoring the recovery at {}, because {} was removed", report.recovered(), report.member());
        }
        last = Optional.of(report);
    }

    /** For each other voter: whether it knows that the sender was removed. */
    private List<CompletableFuture<Boolean>> ask(GenerationProto notice) {
        final Identity own = identity.identity();
        final byte[] question = new PeerMessage(
                        PeerMessage.Kind.GENERATION, cluster, own.nodeId(), Messages.encode(notice.toBuilder()))
                .encode();
        return own.members().entrySet().stream()
                .filter(voter -> voter.getKey() != own.nodeId() && voter.getKey() != notice.getSender())
                .map(voter -> clients.callWhenReachable(HostPort.parse(voter.getValue()), question, CALL_NANOS)
                        .handle((bytes, silence) -> silence == null && confirms(bytes, notice)))
                .toList();
    }

    private static boolean confirms(byte[] response, GenerationProto notice) {
        try {
            final Answer answer = Answer.decode(response);
            return answer.verdict() == Verdict.ANSWERED
                    && KnownPeers.decode(answer.body()).contains(notice.getSender());
        } catch (PgraftException e) {
            LOG.warn("a member sent a malformed list of removed members");
            return false;
        }
    }

    /** Responds to a notice that a member of this generation passes on. */
    public Answer answer(ByteBuffer body) throws PgraftException {
        final GenerationProto notice = Messages.decode(body, GenerationProto.parser(), "generation");
        return new Answer(
                Verdict.ANSWERED, KnownPeers.encode(isFromRemoved(notice) ? Set.of(notice.getSender()) : Set.of()));
    }
}
