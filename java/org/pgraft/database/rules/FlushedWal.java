package org.pgraft.database.rules;

import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.node.proto.FailoverProtos.FlushedWalProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/**
 * How much WAL each server is known to have flushed. A server that has less is outdated: its files went back in time,
 * for example by the restore of a backup. It can have confirmed commits that it no longer has.
 *
 * <p>Each value is a lower bound, and only grows. So members can exchange the values in any order, and an old value is
 * never wrong. A rewind or a copy needs no exception: when the server is consistent again, it has WAL of a later epoch,
 * or more of the same one. Immutable.
 *
 * @param ends the end of a flushed record, by node id. The id 0 stands for the commit quorum
 */
public record FlushedWal(Map<Integer, WalEnd> ends) {
    /** Nothing is known. */
    public static final FlushedWal NONE = new FlushedWal(Map.of());

    private static final int QUORUM = 0;

    public FlushedWal {
        ends = Map.copyOf(ends);
    }

    /** What a server has flushed; {@link WalEnd#EMPTY} if unknown. */
    public WalEnd of(int node) {
        return ends.getOrDefault(node, WalEnd.EMPTY);
    }

    /** Records that a server must have the WAL up to this end. */
    public FlushedWal with(int node, WalEnd end) {
        if (end.compareTo(of(node)) <= 0) {
            return this;
        }
        final Map<Integer, WalEnd> all = new HashMap<>(ends);
        all.put(node, end);
        return new FlushedWal(all);
    }

    /** Adds what another member knows. */
    public FlushedWal with(FlushedWal other) {
        FlushedWal all = this;
        for (Map.Entry<Integer, WalEnd> end : other.ends.entrySet()) {
            all = all.with(end.getKey(), end.getValue());
        }
        return all;
    }

    /**
     * Adds what a report shows. A primary sends only flushed WAL, so it has flushed whatever a standby has of its
     * epoch.
     */
    public FlushedWal with(ServerReport server, FailoverState state) {
        final WalEnd end = server.flushedEnd();
        return state.promotion(end.epoch())
                .filter(promotion -> server.promotable() && state.isComparable(server))
                .map(promotion -> with(server.node(), end).with(promotion.node(), end))
                .orElse(this);
    }

    /** On the primary: adds what its quorum has flushed. Every later primary must have this WAL. */
    public FlushedWal withAcknowledged(ServerReport primary, FailoverState state) {
        if (!primary.leads(state.epoch())
                || state.primary() != primary.node()
                || state.quorums().size() != 1
                || state.lossMax() != FailoverSettings.NO_LOSS) {
            return this;
        }
        final CommitQuorum quorum = state.quorums().iterator().next();
        final WalEnd end = quorum.servers().stream()
                .map(this::of)
                .sorted(Comparator.reverseOrder())
                .toList()
                .get(quorum.copies());
        return end.epoch() == state.epoch() ? with(QUORUM, end) : this;
    }

    /** Returns the report, marked as outdated if the server knows the end of its WAL, and has less than it had. */
    public ServerReport check(ServerReport server, FailoverState state, Rules rules) {
        final boolean replayed = server.role() == Role.STANDBY && server.ready() && server.promised() > 0;
        final WalEnd end = replayed ? server.flushedEnd() : server.replay().received();
        return (replayed || server.knowsEndWithoutReplay()) && !rules.mayReport(end, required(server.node(), state))
                ? server.asOutdated()
                : server;
    }

    /**
     * What a server must have. If it has admitted clients in an epoch, that includes the first record of this epoch.
     */
    public WalEnd required(int node, FailoverState state) {
        WalEnd required = of(node);
        for (Promotion promotion : state.promotions()) {
            if (promotion.node() == node && promotion.hasServed() && required.epoch() < promotion.epoch()) {
                required = new WalEnd(promotion.epoch(), 0);
            }
        }
        // A cutover has replaced the earlier WAL.
        return required.epoch() < state.origin().epoch() ? WalEnd.EMPTY : required;
    }

    /**
     * Returns a change of the state if an outdated server has won an election or has counted in it. This happens if no
     * member that knew of its later WAL responded. The change records that commits may be lost, so that servers keep
     * the files that can have them.
     */
    public Optional<FailoverState> correct(FailoverState state) {
        return state.promotions().stream()
                .filter(promotion -> !promotion.mayLackCommits())
                .filter(promotion -> lacks(promotion, of(promotion.node()), state)
                        || (promotion.lostCommits() == 0
                                && isNext(promotion, of(QUORUM), state)
                                && lacks(promotion, of(QUORUM), state)))
                .findFirst()
                .map(promotion -> state.with(promotion.asOutdated()));
    }

    /**
     * Whether an election has lost WAL. Two cases are no loss: the next primary has the WAL after a failed promotion;
     * or a slow promotion has begun its timeline after a later election, and so has admitted no clients.
     */
    private static boolean lacks(Promotion promotion, WalEnd end, FailoverState state) {
        final boolean used = end.epoch() == promotion.start().epoch()
                || state.promotion(end.epoch()).filter(Promotion::hasServed).isPresent();
        return used
                && end.epoch() >= state.origin().epoch()
                && end.epoch() < promotion.epoch()
                && end.compareTo(promotion.start()) > 0
                && !state.contains(end);
    }

    /** Whether no earlier election explains why the WAL up to this end is missing. */
    private static boolean isNext(Promotion promotion, WalEnd end, FailoverState state) {
        return state.promotions().stream()
                .filter(earlier -> earlier.epoch() > end.epoch() && earlier.epoch() < promotion.epoch())
                .allMatch(earlier -> earlier.lostCommits() == 0);
    }

    /** The binary format. */
    public ByteBuffer encode() {
        return Messages.encode(ReportCodec.write(this));
    }

    /**
     * Reads what {@link #encode} has written.
     *
     * @throws PgraftException if the bytes are malformed
     */
    public static FlushedWal decode(ByteBuffer bytes) throws PgraftException {
        return ReportCodec.read(Messages.decode(bytes, FlushedWalProto.parser(), "flushed WAL"));
    }
}
