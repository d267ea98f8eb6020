package org.pgraft.database.rules;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.node.proto.FailoverProtos.FailoverStateProto;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/**
 * The replicated state of failover. A change is accepted only if the state still has the version on which the change is
 * based. Immutable.
 *
 * @param version number of changes, 0 for the initial state
 * @param epoch the current epoch; the timeline of its primary has the same number
 * @param electing why a primary is being elected; empty if there is one
 * @param address host and port of the primary's PostgreSQL server, empty during an election
 * @param quorums the quorums that an election must consider
 * @param promotions the first promotion and the latest ones, oldest first
 * @param systemId PostgreSQL's system identifier of the cluster
 * @param firstWal {@link ServerReport#ownWal} of the first primary
 * @param stopped whether the primary was shut down, and no other server shall take over
 * @param orders requests of operators
 * @param lossMax how many bytes of WAL an election may lose, because the primary does not wait for standbys;
 *     {@link FailoverSettings#NO_LOSS} if it waits
 */
public record FailoverState(
        long version,
        long epoch,
        Optional<Reason> electing,
        String address,
        Set<CommitQuorum> quorums,
        List<Promotion> promotions,
        long systemId,
        long firstWal,
        boolean stopped,
        Orders orders,
        long lossMax,
        Origin origin) {
    /** There has not been a primary yet. */
    public static final FailoverState INITIAL = new FailoverState(
            0,
            0,
            Optional.empty(),
            "",
            Set.of(),
            List.of(),
            0,
            0,
            false,
            Orders.NONE,
            FailoverSettings.NO_LOSS,
            Origin.NONE);

    /** What servers promise before there is a primary. They then replay all of their WAL, and report its end. */
    static final long BEFORE_FIRST_PRIMARY = 1;

    /** Servers whose WAL ends before the latest ones of these promotions need a new copy. */
    static final int PROMOTIONS_MAX = 100;

    /** See {@link #promotionSeconds}. */
    private static final long PROMOTION_SECONDS = 10;

    /** After so many failures, the time is longer than any promotion. */
    private static final int DOUBLED_MAX = 20;

    public FailoverState {
        quorums = Set.copyOf(quorums);
        promotions = List.copyOf(promotions);
    }

    /** Node id of the primary of the current epoch; 0 if there is none. */
    public int primary() {
        return electing.isPresent() ? 0 : lastPrimary();
    }

    /** Node id of the last server that was elected, 0 if there was none. */
    public int lastPrimary() {
        return promotions.isEmpty() ? 0 : promotions.getLast().node();
    }

    /**
     * Node id of the primary that the last election has replaced because it had failed or was stopped; 0 if there is
     * none.
     */
    public int replaced() {
        final int last = promotions.size() - 1;
        final boolean gone = last > 0
                && Set.of(Reason.LOST, Reason.SHUT_DOWN, Reason.UNUSABLE)
                        .contains(promotions.get(last).reason());
        return gone ? promotions.get(last - 1).node() : 0;
    }

    /** The site of the last primary; empty if it is not recorded. */
    public String activeSite() {
        return orders.sites().of(lastPrimary());
    }

    /**
     * Whether a member belongs to a site that neither is active nor shall take over. It then has no vote. The site that
     * has handed over is passive only when the switch has ended.
     */
    public boolean isPassive(int node) {
        final String site = orders.sites().of(node);
        final String target = orders.sites().target();
        return !site.isEmpty() && !site.equals(activeSite()) && !site.equals(target) && !target.equals(activeSite());
    }

    /** Whether the first primary after a {@link PreviousGeneration} is not elected yet. */
    public boolean isRecovering() {
        return lastEpoch() < orders.recovery().epoch();
    }

    /** The first primary, which alone counts for durability. */
    FailoverState create(ServerReport first, long firstEpoch, long nowMillis) {
        return new FailoverState(
                version + 1,
                firstEpoch,
                Optional.empty(),
                first.member().address(),
                Set.of(CommitQuorum.of(Set.of(first.node()), 0)),
                List.of(new Promotion(
                        firstEpoch, first.node(), first.end(), nowMillis, Reason.CREATED, Promotion.UNKNOWN, 0)),
                first.systemId(),
                first.ownWal(),
                false,
                orders,
                FailoverSettings.NO_LOSS,
                origin);
    }

    /**
     * The next epoch, for which a primary must be elected.
     *
     * @param latest the latest timeline of any server or in the WAL archive; later than the epoch if a server was
     *     promoted without pgraft
     */
    FailoverState openElection(Reason reason, long latest) {
        return new FailoverState(
                version + 1,
                Math.max(epoch, latest) + 1,
                Optional.of(reason),
                "",
                quorums,
                promotions,
                systemId,
                firstWal,
                stopped,
                orders,
                lossMax,
                origin);
    }

    /** The commit of a cutover. It begins an election among the servers with the new data. */
    public FailoverState cutOver(Origin next, CommitQuorum quorum, Orders remaining) {
        final Reason reason = next.kind() == Cutover.Kind.UPGRADE ? Reason.UPGRADED : Reason.RESTORED;
        return new FailoverState(
                version + 1,
                next.epoch(),
                Optional.of(reason),
                "",
                Set.of(quorum),
                promotions,
                next.data().systemId(),
                0,
                false,
                remaining,
                FailoverSettings.NO_LOSS,
                next);
    }

    public FailoverState with(Origin changed) {
        return next(stopped, lossMax, changed);
    }

    /** Whether a cutover is committed, and the first primary of the new data is not elected yet. */
    public boolean awaitsNewData() {
        return lastEpoch() < origin.epoch();
    }

    /** The result of an election. */
    FailoverState grant(ServerReport winner, long nowMillis) {
        final Reason reason = electing.orElseThrow();
        return grant(winner, nowMillis, reason, reason == Reason.RESTORED ? Promotion.UNCOUNTABLE : 0);
    }

    private FailoverState grant(ServerReport winner, long nowMillis, Reason reason, long lostCommits) {
        final List<Promotion> all = new ArrayList<>(promotions);
        all.add(new Promotion(epoch, winner.node(), winner.end(), nowMillis, reason, Promotion.UNKNOWN, lostCommits));
        if (all.size() > PROMOTIONS_MAX) {
            // The first one distinguishes the data of the cluster from that of others. After failed promotions, the
            // last real primary counts.
            all.remove(all.subList(2, all.size()).stream().anyMatch(Promotion::hasServed) ? 1 : 2);
        }
        return new FailoverState(
                version + 1,
                epoch,
                Optional.empty(),
                winner.member().address(),
                quorums,
                all,
                systemId,
                firstWal,
                false,
                orders.withSuccessor(0, false).withCopy(winner.node(), false),
                lossMax,
                origin);
    }

    /**
     * As {@link #grant}, but the winner alone counts for durability, because the others may have commits that it lacks.
     */
    FailoverState grantAlone(ServerReport winner, long nowMillis, Reason reason, long lostCommits) {
        final FailoverState granted = grant(winner, nowMillis, reason, lostCommits);
        return granted.changed(
                Set.of(CommitQuorum.of(Set.of(winner.node()), 0)), granted.promotions, granted.orders, version + 1);
    }

    /** The same state with the next version. Changes that were proposed before can no longer be applied. */
    public FailoverState renewed() {
        return withQuorums(quorums);
    }

    FailoverState withQuorums(Set<CommitQuorum> wanted) {
        return changed(wanted, promotions, orders, version + 1);
    }

    public FailoverState withOrders(Orders wanted) {
        return changed(quorums, promotions, wanted, version + 1);
    }

    /** The same version, in which the next election prefers a server. */
    FailoverState preferring(int node) {
        return changed(quorums, promotions, orders.withSuccessor(node, false), version);
    }

    /** Records that the primary was shut down, and no other server shall take over. */
    FailoverState withStopped() {
        return next(true, lossMax, origin);
    }

    /** Records how much an election may lose. */
    public FailoverState withLossMax(long bytes) {
        return next(stopped, bytes, origin);
    }

    private FailoverState next(boolean down, long loss, Origin data) {
        return new FailoverState(
                version + 1,
                epoch,
                electing,
                address,
                quorums,
                promotions,
                systemId,
                firstWal,
                down,
                orders,
                loss,
                data);
    }

    /** The epoch of the last primary; 0 if there was none. */
    public long lastEpoch() {
        return promotions.isEmpty() ? 0 : promotions.getLast().epoch();
    }

    /** Whether the first primary has not been replaced yet, and has not restarted. */
    boolean isFirstEpoch() {
        return promotions.getLast().reason() == Reason.CREATED;
    }

    /**
     * Whether it is not recorded yet that the last primary has admitted clients, and how long there was none before it.
     */
    public boolean lastOutageUnknown() {
        return !promotions.isEmpty() && !promotions.getLast().hasServed();
    }

    /**
     * The latest promotions whose primary has never admitted clients. The promotion of the current primary can still
     * succeed.
     */
    public List<Promotion> unserved() {
        int first = promotions.size();
        while (first > 0 && !promotions.get(first - 1).hasServed()) {
            first--;
        }
        return promotions.subList(first, promotions.size());
    }

    /**
     * How long the winner of the last election may take until it is promoted. Each failure in a row doubles the time.
     */
    public long promotionSeconds() {
        return PROMOTION_SECONDS << Math.clamp(unserved().size() - 1L, 0, DOUBLED_MAX);
    }

    /** How many of the latest promotions have failed on a server, since a primary has admitted clients. */
    int failedPromotions(int node) {
        return (int) unserved().stream()
                .filter(promotion -> promotion.node() == node)
                .count();
    }

    /** Records how long there was no primary before the last promotion. */
    public FailoverState withOutage(long millis) {
        return with(promotions.getLast().withOutage(millis));
    }

    /**
     * The election that has replaced this server, if the end of its WAL is known, but not yet how many commits were
     * lost. During an election, this server can still become the primary again, with all of its commits. A later
     * election, in which an operator chose a server with less data, has lost the commits of another primary.
     */
    public Optional<Promotion> uncounted(ServerReport server) {
        final long last = server.end().epoch();
        final boolean replayed =
                primary() != 0 && primary() != server.node() && server.ready() && server.promised() == epoch;
        final boolean replaced = replayed
                && promotion(last)
                        .filter(promotion -> promotion.node() == server.node())
                        .isPresent();
        return promotions.stream()
                .filter(promotion -> replaced && promotion.epoch() > last)
                .findFirst()
                .filter(promotion -> promotion.start().epoch() == last && promotion.lostCommits() == Promotion.UNKNOWN);
    }

    /** Records how many commits an election has lost. */
    public FailoverState withLostCommits(long lossy, long commits) {
        return with(promotion(lossy).orElseThrow().withLostCommits(commits));
    }

    /** Replaces the promotion of the same epoch. */
    FailoverState with(Promotion changed) {
        final List<Promotion> all = promotions.stream()
                .map(known -> known.epoch() == changed.epoch() ? changed : known)
                .toList();
        return changed(quorums, all, orders, version + 1);
    }

    private FailoverState changed(Set<CommitQuorum> quorum, List<Promotion> all, Orders order, long next) {
        return new FailoverState(
                next, epoch, electing, address, quorum, all, systemId, firstWal, stopped, order, lossMax, origin);
    }

    /**
     * Whether a server has a copy of the cluster's data. Other databases can have the same system identifier, for
     * example after a virtual machine was cloned. But then the server has written WAL itself, and not as a primary of
     * this cluster.
     */
    public boolean isCopy(ServerReport server) {
        if (origin.cutover() != 0) {
            return server.systemId() == systemId && !origin.supersedes(server);
        }
        final Promotion first = promotions.get(0);
        return server.systemId() == systemId
                && (server.ownWal() == 0
                        || server.end().epoch() >= first.epoch()
                        || (server.ownWal() == firstWal && server.end().equals(first.start())));
    }

    /** Number of servers that have each acknowledged commit, including the primary; 0 before the first primary. */
    public int copies() {
        // While the quorum changes, several are recorded, and the primary counts by any of them.
        return quorums.stream().mapToInt(quorum -> quorum.copies() + 1).min().orElse(0);
    }

    /**
     * Whether a standby counts for commits, so that it can take over if the primary fails. While a quorum is being
     * replaced, elections also need the old one.
     */
    public boolean isSynchronous(int node) {
        return !quorums.isEmpty()
                && quorums.stream()
                        .allMatch(quorum ->
                                quorum.copies() > 0 && quorum.servers().contains(node));
    }

    /** Whether a server has the data for which it was elected. */
    boolean isElected(ServerReport server) {
        final Promotion last = promotions.getLast();
        return last.node() == server.node() && server.end().equals(last.start()) && isCopy(server);
    }

    /**
     * Whether a server has written WAL on a timeline for which it was not elected, because somebody promoted it without
     * pgraft. Its log cannot be compared with others then. Another primary can have a timeline with the same number,
     * also later. The same can be true for a server that is pending after a {@link PreviousGeneration}.
     */
    boolean hasOwnTimeline(ServerReport server) {
        if (orders.recovery().isPending(server.node())) {
            return true;
        }
        final long timeline = server.end().epoch();
        return server.ownWal() != 0
                && timeline
                        >= (origin.cutover() == 0
                                ? promotions.get(0).epoch()
                                : origin.data().timeline() + 1)
                && promotion(timeline)
                        .filter(known -> known.node() == server.node())
                        .isEmpty();
    }

    /**
     * Whether a server has data of this cluster that can be compared with the data of others, so that it can be
     * elected.
     */
    public boolean isComparable(ServerReport server) {
        return isCopy(server) && !hasOwnTimeline(server);
    }

    /**
     * Whether a standby needs other files before it can follow the primary. Until it has replayed all of its WAL, this
     * is not known.
     */
    public boolean hasDiverged(ServerReport server) {
        return primary() != 0
                && server.role() == ServerReport.Role.STANDBY
                && server.promised() == epoch
                && server.ready()
                && !(isCopy(server) && contains(server));
    }

    /** Whether the log of the current primary contains the complete log of a server. */
    public boolean contains(ServerReport server) {
        return !hasOwnTimeline(server) && contains(server.end());
    }

    /**
     * Whether the log of the current primary contains all records up to an end. Otherwise the server with this end has
     * diverged, or its timeline is too old to be known.
     */
    public boolean contains(WalEnd end) {
        long timeline = promotions.isEmpty() ? 0 : promotions.getLast().epoch();
        while (timeline != end.epoch()) {
            final Optional<Promotion> promotion = promotion(timeline);
            // A server that was promoted without pgraft can have a later timeline than the epoch for which it was
            // elected.
            if (promotion.isEmpty()
                    || timeline < end.epoch()
                    || promotion.get().start().epoch() >= timeline) {
                return false;
            }
            final WalEnd start = promotion.get().start();
            if (start.epoch() == end.epoch()) {
                return end.position() <= start.position();
            }
            timeline = start.epoch();
        }
        return true;
    }

    /** Whether a log has WAL that a later primary lacked when it admitted clients. */
    public boolean hasAbandoned(WalEnd end) {
        return !contains(end)
                && promotions.stream().anyMatch(later -> later.epoch() > end.epoch() && later.hasServed());
    }

    /**
     * The position at which the log of the primary leaves the timeline of a server. The server may discard the WAL
     * after it. {@link WalEnd#EMPTY} if there is no such position.
     */
    public WalEnd fork(ServerReport server) {
        final long timeline = server.end().epoch();
        if (primary() == 0
                || timeline >= lastEpoch()
                || !isCopy(server)
                || orders.recovery().isPending(server.node())
                || mayLackCommitsOf(server.end())) {
            return WalEnd.EMPTY;
        }
        return new WalEnd(timeline, commonWith(new WalEnd(timeline, Long.MAX_VALUE)));
    }

    /**
     * The position up to which a log is the same as that of the last primary; 0 if one of their timelines is too old to
     * be known.
     */
    public long commonWith(WalEnd end) {
        long own = lastEpoch();
        long other = end.epoch();
        long common = end.position();
        while (own != other) {
            final long latest = Math.max(own, other);
            final WalEnd start = promotion(latest).map(Promotion::start).orElse(WalEnd.EMPTY);
            if (start.epoch() == 0 || start.epoch() >= latest) {
                return 0;
            }
            common = Math.min(common, start.position());
            own = own == latest ? start.epoch() : own;
            other = other == latest ? start.epoch() : other;
        }
        return common;
    }

    /**
     * Whether a server with this end can have commits that must be kept: a later primary was chosen by an operator who
     * accepted their loss, was outdated, is the first one, or is no longer known.
     */
    boolean mayLackCommitsOf(WalEnd end) {
        return !knowsElectionsAfter(end.epoch())
                || promotion(end.epoch()).isEmpty()
                || promotions.stream()
                        .filter(promotion -> promotion.epoch() > end.epoch())
                        .anyMatch(Promotion::mayLackCommits);
    }

    /** Whether all later elections are still in the list. See {@link #grant}. */
    boolean knowsElectionsAfter(long timeline) {
        return timeline
                >= promotions.get(promotions.size() < PROMOTIONS_MAX ? 0 : 2).epoch();
    }

    /** The promotion that has started a timeline of the present data, if it is known. */
    Optional<Promotion> promotion(long timeline) {
        return promotions.stream()
                .filter(promotion -> promotion.epoch() == timeline && timeline >= origin.epoch())
                .findFirst();
    }

    /** The binary format of the state. */
    public ByteBuffer encode() {
        return Messages.encode(StateCodec.write(this));
    }

    /**
     * Decodes a state.
     *
     * @throws PgraftException if the bytes are malformed
     */
    public static FailoverState decode(ByteBuffer bytes) throws PgraftException {
        return StateCodec.read(Messages.decodeStored(bytes, FailoverStateProto.parser(), "failover state"));
    }
}
