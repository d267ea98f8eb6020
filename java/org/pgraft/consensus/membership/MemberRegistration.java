package org.pgraft.consensus.membership;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.pgraft.consensus.proposal.InternalProposals;
import org.pgraft.consensus.proposal.ProposalQueue;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Incarnations;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Request;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.runtime.NodeLabels;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.version.Version;
import org.pgraft.store.MemberRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registers each start of this node in the replicated member table, with its directory and address. The address is
 * fixed by the first registration. If the table rejects the directory, because it belongs to another node or is an old
 * copy, the engine stops.
 *
 * <p>Thread-safe. The entry is proposed until it is accepted or rejected. Repeated entries of the same start have no
 * further effect.
 */
public final class MemberRegistration {
    private static final Logger LOG = LoggerFactory.getLogger(MemberRegistration.class);
    private static final long TIMEOUT_NANOS = TimeUnit.DAYS.toNanos(3650);

    private final int self;
    private final IdentityFiles identity;
    private final long previous;
    private final long incarnation;
    private final Settings settings;
    private final InternalProposals proposals;
    private final ProposalQueue.Leader leader;
    private final Consumer<Throwable> failed;
    private final AtomicBoolean started = new AtomicBoolean();

    public MemberRegistration(
            int self,
            IdentityFiles identity,
            long previous,
            long incarnation,
            Settings settings,
            InternalProposals proposals,
            ProposalQueue.Leader leader,
            Consumer<Throwable> failed) {
        this.self = self;
        this.identity = identity;
        this.previous = previous;
        this.incarnation = incarnation;
        this.settings = settings;
        this.proposals = proposals;
        this.leader = leader;
        this.failed = failed;
    }

    /** Starts the registration, once. Does nothing if this node is not a member. */
    public void begin() {
        if (!identity.identity().member() || !started.compareAndSet(false, true)) {
            return;
        }
        propose();
    }

    /**
     * The entry for the member table. A node that is asked to join responds with it, and the leader registers the node
     * in advance.
     */
    public Request.NodeStart entry() {
        return new Request.NodeStart(
                self,
                identity.identity().directory(),
                incarnation,
                previous,
                settings.advertisedHost(),
                settings.port(),
                settings.name(),
                Version.CURRENT);
    }

    /** Stops this engine if another server with a copy of this directory has registered later. */
    public void refuseCopies(MemberRecord entered) {
        final boolean copy = entered.directory().equals(identity.identity().directory())
                && entered.start() != incarnation
                && Incarnations.start(entered.start()) >= Incarnations.start(incarnation);
        if (copy) {
            failed.accept(new EngineException(
                    "another server was started with a copy of the directory of "
                            + NodeLabels.of(self, settings.name()),
                    "Stop one of the two servers, and delete its pgraft directory."));
        }
    }

    /** Records the version of the cluster in the identity. An older engine then stops before it opens other files. */
    public void recordVersion(Version cluster) {
        try {
            identity.raise(cluster);
        } catch (IOException e) {
            LOG.warn("could not write the version of the cluster to the identity file: {}", e.toString());
        }
    }

    private void propose() {
        proposals.append(entry(), leader, TIMEOUT_NANOS).thenAccept(this::handleResponse);
    }

    private void handleResponse(ByteBuffer response) {
        if (Responses.isOk(response)) {
            LOG.debug("node {} is registered", self);
            return;
        }
        try {
            final Failure failure = Responses.failure(response);
            if (failure.sqlState().equals(SqlState.OUTCOME_UNKNOWN)
                    || failure.sqlState().equals(SqlState.NOT_ACCEPTED)) {
                // The store may no longer accept this batch number. Repeating the entry is safe.
                propose();
                return;
            }
            failed.accept(new EngineException(
                    "the cluster rejected " + NodeLabels.of(self, settings.name()) + ": " + failure.message(),
                    failure.hint()));
        } catch (PgraftException e) {
            failed.accept(e);
        }
    }
}
