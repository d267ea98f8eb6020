package org.pgraft.failover.model;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.pgraft.config.FailoverSettings;
import org.pgraft.failover.CommitQuorum;

/**
 * One state of a cluster, and every step that can follow. A server that is down, paused or cut off is a server that
 * takes no step, so these faults need no steps of their own. There is no time: no commit may depend on a lease.
 */
final class Cluster {
    static final int NONE = -1;

    private final Mechanisms rules;
    private Bounds bounds;

    /** The replicated state: Raft decides each change of it atomically. */
    private int epoch = 1;

    private boolean electing;
    private final int[] granted = new int[Wal.MAX_EPOCH + 1];
    private Set<CommitQuorum> recorded;

    /** Whether elections may lose commits, because the primary does not wait for standbys. */
    private boolean lossAllowed;

    /**
     * The primary has proposed to remove all other quorums; null if not. Another change makes the proposal obsolete.
     */
    private CommitQuorum remaining;

    private final Server[] servers;

    /**
     * For checking only: the longest WAL of which clients know that it is committed, and how often settings changed.
     */
    private int acknowledged = Wal.EMPTY;

    private int quorumChanges;
    private int priorityChanges;
    private int restores;

    /** For checking only: the last epoch whose primary did not wait for standbys. */
    private int lossEpoch;

    /** Starts with server 0 as the primary of epoch 1; the others have no WAL yet. */
    Cluster(Mechanisms rules, Bounds bounds) {
        this.rules = rules;
        this.bounds = bounds;
        recorded = Set.of(CommitQuorum.of(nodes((1 << bounds.nodes()) - 1), bounds.copies()));
        servers = new Server[bounds.nodes()];
        for (int node = 0; node < servers.length; node++) {
            servers[node] = new Server(servers.length);
            servers[node].promised = epoch;
        }
        Arrays.fill(granted, NONE);
        grant(0);
        promote(0, epoch);
        servers[0].asynchronous = bounds.asynchronous();
    }

    private Cluster(Cluster from) {
        rules = from.rules;
        bounds = from.bounds;
        epoch = from.epoch;
        electing = from.electing;
        System.arraycopy(from.granted, 0, granted, 0, granted.length);
        recorded = from.recorded;
        lossAllowed = from.lossAllowed;
        lossEpoch = from.lossEpoch;
        remaining = from.remaining;
        acknowledged = from.acknowledged;
        quorumChanges = from.quorumChanges;
        priorityChanges = from.priorityChanges;
        restores = from.restores;
        servers = new Server[from.servers.length];
        for (int node = 0; node < servers.length; node++) {
            servers[node] = from.servers[node].copy();
        }
    }

    Cluster withBounds(Bounds other) {
        Cluster copy = new Cluster(this);
        copy.bounds = other;
        return copy;
    }

    /** Every step that can happen next, faults included. */
    List<Step> steps() {
        List<Step> steps = new ArrayList<>();
        if (epoch < bounds.epochs()) {
            add(steps, Step.Action.OPEN_ELECTION, NONE, NONE, Cluster::openElection);
        }
        if (remaining != null) {
            add(steps, Step.Action.REMOVE_OTHER_QUORUMS, NONE, NONE, next -> next.recorded(Set.of(remaining)));
        }
        for (int node = 0; node < servers.length; node++) {
            int self = node;
            if (servers[node].leads > 0
                    || rules.promiseAfterRestart(servers[node].promised) != servers[node].promised) {
                add(steps, Step.Action.RESTART, node, NONE, next -> next.restart(self));
            }
            if (servers[node].leads > 0) {
                addPrimarySteps(steps, node);
            } else {
                addElectionSteps(steps, node);
                addReplicationSteps(steps, node);
            }
            if (priorityChanges < bounds.priorityChanges()) {
                add(steps, Step.Action.CHANGE_PRIORITY, node, NONE, next -> next.changePriority(self));
            }
            for (int length = 0; restores < bounds.restores() && length < Wal.length(servers[node].wal); length++) {
                int kept = length;
                add(steps, Step.Action.RESTORE, node, NONE, next -> next.restore(self, kept));
            }
        }
        return steps;
    }

    private void add(List<Step> steps, Step.Action action, int node, int other, Consumer<Cluster> change) {
        Cluster next = new Cluster(this);
        change.accept(next);
        steps.add(new Step(action, node, other, next));
    }

    private void addPrimarySteps(List<Step> steps, int self) {
        Server primary = servers[self];
        if (Wal.length(primary.wal) < bounds.records()) {
            add(
                    steps,
                    Step.Action.WRITE,
                    self,
                    NONE,
                    next -> next.servers[self].wal = Wal.append(primary.wal, primary.leads));
        }
        int flushed = primary.flushedByQuorum(self);
        boolean enoughCopies = !bounds.strict() || primary.quorum.copies() >= bounds.copies();
        // Nobody relies on commits that do not wait. The lease of a primary from before such an epoch has expired.
        boolean reliable = !primary.asynchronous
                && primary.leads >= lossEpoch
                && rules.mayServe(loss(primary.lossAllowed), loss(false));
        if (reliable
                && enoughCopies
                && rules.mayAcknowledge(primary.leads, Wal.end(flushed))
                && !Wal.startsWith(acknowledged, flushed)) {
            add(steps, Step.Action.ACKNOWLEDGE, self, NONE, next -> next.acknowledge(primary.leads, flushed));
        }
        if (primary.leads == epoch) {
            addQuorumSteps(steps, self, flushed);
            if (primary.asynchronous != lossAllowed) {
                add(steps, Step.Action.RECORD_LOSS, self, NONE, next -> next.recordLoss(self));
            }
        }
    }

    /** How many bytes of WAL may be lost. */
    private static long loss(boolean allowed) {
        return allowed ? Long.MAX_VALUE : FailoverSettings.NO_LOSS;
    }

    /** Only the primary of the current epoch changes the recorded quorums: compare and swap on the epoch. */
    private void addQuorumSteps(List<Step> steps, int self, int flushed) {
        Server primary = servers[self];
        for (int nodes = 1; nodes < 1 << servers.length && quorumChanges < bounds.quorumChanges(); nodes++) {
            CommitQuorum quorum = CommitQuorum.of(nodes(nodes), bounds.copies());
            if (rules.mayCountBy(quorum, self) && !recorded.contains(quorum) && mayRecord(quorum)) {
                add(steps, Step.Action.RECORD_QUORUM, self, NONE, next -> next.record(quorum, self));
            }
        }
        boolean known = rules.knowsQuorums(0, remaining == null ? 0 : 1);
        for (CommitQuorum quorum : recorded) {
            if (known && !quorum.equals(primary.quorum) && rules.mayCountBy(quorum, self)) {
                add(steps, Step.Action.COUNT_BY_OTHER_QUORUM, self, NONE, next -> next.countBy(quorum, self));
            }
        }
        if (recorded.size() > 1 && rules.mayRemoveOthers(epoch, Wal.end(flushed), primary.lengthAtSwitch)) {
            add(steps, Step.Action.PROPOSE_TO_REMOVE_OTHERS, self, NONE, next -> next.remaining = primary.quorum);
        }
    }

    private void addElectionSteps(List<Step> steps, int self) {
        Server standby = servers[self];
        if (electing && standby.promised < epoch) {
            add(steps, Step.Action.PROMISE_AND_REPORT, self, NONE, next -> next.promise(self));
        }
        if (electing && standby.report != NONE && !isOutdated(self) && mayGrant(self)) {
            add(steps, Step.Action.GRANT, self, NONE, next -> next.grant(self));
        }
        if (electing
                && standby.promised == epoch
                && standby.isConsistent()
                && rules.mayLead(standby.priority)
                && !isOutdated(self)
                && rules.mayLose(loss(lossAllowed), 0)) {
            add(steps, Step.Action.GRANT_WITH_LOSS, self, NONE, next -> next.grantAlone(self));
        }
        for (int grantedEpoch = 1; grantedEpoch <= epoch; grantedEpoch++) {
            int promoted = grantedEpoch;
            if (granted[promoted] == self
                    && rules.mayLead(standby.priority)
                    && rules.mayPromote(promoted, standby.promised, Wal.end(standby.wal))
                    && standby.isConsistent()
                    && !isOutdated(self)
                    && Wal.length(standby.wal) < bounds.records()) {
                add(steps, Step.Action.PROMOTE, self, NONE, next -> next.promote(self, promoted));
            }
        }
    }

    private void addReplicationSteps(List<Step> steps, int self) {
        Server standby = servers[self];
        if (!rules.keepsForkSegment() && standby.wal != Wal.EMPTY && Wal.lastEpoch(standby.wal) < standby.follows) {
            add(steps, Step.Action.RESTART, self, NONE, next -> next.loseLastRecord(self));
        }
        for (int node = 0; node < servers.length; node++) {
            int source = node;
            Server primary = servers[source];
            if (primary.leads == 0) {
                continue;
            }
            int length = Wal.length(standby.wal);
            boolean forked = isForked(self, source);
            if (standby.follows == primary.leads) {
                if (length < Wal.length(primary.wal) && !forked) {
                    add(
                            steps,
                            Step.Action.STREAM,
                            self,
                            source,
                            next -> next.servers[self].wal = Wal.truncate(primary.wal, length + 1));
                }
                if (length > primary.confirmed[self] && rules.mayConfirm(standby.promised, primary.leads)) {
                    add(
                            steps,
                            Step.Action.CONFIRM,
                            self,
                            source,
                            next -> next.servers[source].confirmed[self] = length);
                }
            }
            if (standby.promised <= primary.leads) {
                if (rules.mayFollow(forked) && standby.follows != primary.leads) {
                    add(steps, Step.Action.FOLLOW, self, source, next -> next.follow(self, source));
                }
                if (rules.mayRebuild(recorded, self)) {
                    if (forked && standby.isConsistent()) {
                        add(
                                steps,
                                Step.Action.REWIND,
                                self,
                                source,
                                next -> next.rebuild(self, source, Wal.fork(standby.wal, primary.wal)));
                    }
                    add(steps, Step.Action.BASE_BACKUP, self, source, next -> next.rebuild(self, source, 0));
                }
            }
        }
    }

    private void openElection() {
        epoch++;
        electing = true;
        remaining = null;
        for (Server server : servers) {
            server.report = NONE;
        }
    }

    /** A server whose copy does not count promises too, but it is no candidate. */
    private void promise(int self) {
        Server standby = servers[self];
        standby.promised = epoch;
        if (!isOutdated(self)
                && recorded.stream().anyMatch(quorum -> quorum.servers().contains(self))) {
            standby.report = standby.isConsistent() ? standby.wal : Wal.EMPTY;
        }
    }

    private boolean mayGrant(int candidate) {
        int reporters = 0;
        int electable = 0;
        for (int node = 0; node < servers.length; node++) {
            if (servers[node].report != NONE) {
                reporters |= 1 << node;
                electable |= rules.mayLead(servers[node].priority) ? 1 << node : 0;
            }
        }
        return (electable >> candidate & 1) == 1
                && rules.mayGrant(recorded, nodes(reporters))
                && rules.decisive(recorded, nodes(reporters), nodes(electable)).stream()
                        .allMatch(node ->
                                rules.isAsAdvanced(Wal.end(servers[candidate].report), Wal.end(servers[node].report)));
    }

    private void grant(int self) {
        requirePrefix(acknowledged, servers[self].wal);
        electing = false;
        granted[epoch] = self;
        servers[self].lossAllowed = lossAllowed;
        servers[self].quorum = recorded.stream()
                .filter(quorum -> rules.mayCountBy(quorum, self))
                .findFirst()
                .orElseThrow();
    }

    /** Any server can win, because it is not known which commits the others have. */
    private void grantAlone(int self) {
        recorded(Set.of(CommitQuorum.of(Set.of(self), 0)));
        grant(self);
    }

    /** From now on, clients know whether commits can be lost. */
    private void recordLoss(int self) {
        lossAllowed = servers[self].asynchronous;
        servers[self].lossAllowed = lossAllowed;
        remaining = null;
        if (lossAllowed) {
            lossEpoch = epoch;
            acknowledged = Wal.EMPTY;
        }
    }

    /** Promotion writes the end-of-recovery record, the first one of the new timeline. */
    private void promote(int self, int grantedEpoch) {
        Server server = servers[self];
        if (server.priority == 0) {
            throw new Violation("n" + self + " was promoted, although its priority is 0");
        }
        server.leads = grantedEpoch;
        server.follows = 0;
        server.wal = Wal.append(server.wal, grantedEpoch);
    }

    /** A crash, a clean restart or a demotion: every start is a start as a standby. */
    private void restart(int self) {
        Server server = servers[self];
        server.leads = 0;
        server.follows = 0;
        server.promised = rules.promiseAfterRestart(server.promised);
        server.lengthAtSwitch = 0;
        server.confirmed = new int[servers.length];
    }

    /** An operator changes the setting, and restarts the server. */
    private void changePriority(int self) {
        restart(self);
        servers[self].priority = 1 - servers[self].priority;
        priorityChanges++;
    }

    /** An operator puts a backup or a snapshot in place, which has only the first records. */
    private void restore(int self, int length) {
        Server server = servers[self];
        restart(self);
        if (server.isConsistent() && Wal.end(server.wal).compareTo(Wal.end(server.beforeRestore)) > 0) {
            server.beforeRestore = server.wal;
        }
        server.wal = Wal.truncate(server.wal, length);
        restores++;
    }

    private boolean isOutdated(int node) {
        return !rules.mayReport(Wal.end(servers[node].wal), Wal.end(servers[node].beforeRestore));
    }

    /** True if the standby has WAL, or an unfinished copy needs WAL, that is not in the primary's history. */
    boolean isForked(int standby, int primary) {
        return !Wal.startsWith(servers[primary].wal, servers[standby].wal)
                || !servers[standby].isConsistent() && !Wal.startsWith(servers[primary].wal, servers[standby].copied);
    }

    private void loseLastRecord(int self) {
        Server standby = servers[self];
        standby.wal = Wal.truncate(standby.wal, Wal.length(standby.wal) - 1);
        standby.follows = 0;
    }

    private void follow(int self, int source) {
        servers[self].follows = servers[source].leads;
        servers[self].promised = servers[source].leads;
        servers[source].confirmed[self] = 0;
    }

    /** pg_rewind or pg_basebackup: the copy is consistent once it has all WAL that the source has now. */
    private void rebuild(int self, int source, int length) {
        Server server = servers[self];
        server.wal = Wal.truncate(servers[source].wal, length);
        server.copied = servers[source].wal;
        server.follows = 0;
        server.promised = servers[source].leads;
        server.report = NONE;
    }

    private boolean mayRecord(CommitQuorum quorum) {
        for (int node = 0; node < servers.length; node++) {
            if (quorum.servers().contains(node)
                    && !rules.mayJoinQuorum(servers[node].isConsistent(), servers[node].priority)) {
                return false;
            }
        }
        return true;
    }

    private void record(CommitQuorum quorum, int self) {
        quorumChanges++;
        if (rules.recordsQuorumFirst()) {
            Set<CommitQuorum> all = new HashSet<>(recorded);
            all.add(quorum);
            recorded(all);
        } else {
            countBy(quorum, self);
        }
    }

    private void recorded(Set<CommitQuorum> quorums) {
        recorded = quorums;
        remaining = null;
    }

    private void countBy(CommitQuorum quorum, int self) {
        servers[self].quorum = quorum;
        servers[self].lengthAtSwitch = Wal.length(servers[self].wal);
    }

    /** The guarantee: what clients know to be committed is a prefix of the WAL of every later primary. */
    private void acknowledge(int byEpoch, int wal) {
        requirePrefix(acknowledged, wal);
        // A winner that has lost WAL since the election is not promoted.
        if (!electing && byEpoch < epoch && !isOutdated(granted[epoch])) {
            requirePrefix(wal, servers[granted[epoch]].wal);
        }
        acknowledged = wal;
    }

    private static void requirePrefix(int committed, int wal) {
        if (!Wal.startsWith(wal, committed)) {
            throw new Violation("commits lost: acknowledged " + Wal.toString(committed) + ", the new primary has "
                    + Wal.toString(wal));
        }
    }

    /** The primary of the newest epoch once it has admitted clients, else NONE. */
    int serving() {
        if (electing || servers[granted[epoch]].leads != epoch) {
            return NONE;
        }
        boolean serves = servers[granted[epoch]].asynchronous ? lossAllowed : Wal.lastEpoch(acknowledged) == epoch;
        return serves ? granted[epoch] : NONE;
    }

    boolean isGranted(int node) {
        return !electing && granted[epoch] == node;
    }

    boolean isExcluded(int node) {
        return servers[node].priority == 0;
    }

    boolean isOutdatedPrimary(int node) {
        return servers[node].leads > 0 && servers[node].leads < epoch;
    }

    /** Whether no operator is needed, although the files of some servers went back in time. */
    boolean canLoseRestored(int lost) {
        Set<Integer> others = nodes((1 << servers.length) - 1);
        others.removeIf(
                node -> node == lost || servers[node].beforeRestore != Wal.EMPTY || !servers[node].isConsistent());
        return restores == 0 || recorded.stream().allMatch(quorum -> quorum.isCoveredBy(others));
    }

    /** Can the cluster go on without this server? */
    boolean canLose(int node) {
        Set<Integer> others = nodes((1 << servers.length) - 1 & ~(1 << node));
        boolean enoughCopies = !bounds.strict() || servers.length - 1 > bounds.copies();
        return enoughCopies && recorded.stream().allMatch(quorum -> quorum.isCoveredBy(others));
    }

    /** A hash of this state if server {@code i} were called {@code names[i]}. */
    long fingerprint(int[] names) {
        long changes = quorumChanges * 16L
                + ((long) priorityChanges << 40)
                + ((long) restores << 48)
                + ((long) lossEpoch << 56);
        long hash = mix(acknowledged, epoch + (electing ? 8 : 0) + changes);
        long quorums = remaining == null ? 0 : mix(2, rename(remaining, names));
        for (CommitQuorum quorum : recorded) {
            quorums += mix(1, rename(quorum, names));
        }
        long[] byName = new long[servers.length];
        for (int node = 0; node < servers.length; node++) {
            Server server = servers[node];
            long own = mix(server.wal | (long) server.beforeRestore << 32, server.report);
            for (int e = 1; e <= epoch; e++) {
                own = own * 2 + (granted[e] == node ? 1 : 0);
            }
            own = mix(own, server.promised | server.leads << 4 | server.follows << 8 | server.lengthAtSwitch << 12);
            int settings = server.priority
                    | (server.asynchronous ? 2 : 0)
                    | (server.lossAllowed ? 4 : 0)
                    | (lossAllowed ? 8 : 0);
            own = mix(own, server.copied | (long) settings << 32);
            own = mix(own, server.quorum == null ? 0 : rename(server.quorum, names));
            long confirmed = 0;
            for (int other = 0; other < servers.length; other++) {
                confirmed |= (long) server.confirmed[other] << 4 * names[other];
            }
            byName[names[node]] = mix(own, confirmed);
        }
        hash = mix(hash, quorums);
        for (long server : byName) {
            hash = mix(hash, server);
        }
        return hash;
    }

    private static int rename(CommitQuorum quorum, int[] names) {
        int code = quorum.copies();
        for (int node = 0; node < names.length; node++) {
            if (quorum.servers().contains(node)) {
                code |= 8 << names[node];
            }
        }
        return code;
    }

    /** The nodes of a bit set. */
    private static Set<Integer> nodes(int bits) {
        return IntStream.range(0, Integer.SIZE)
                .filter(node -> (bits >> node & 1) != 0)
                .boxed()
                .collect(Collectors.toSet());
    }

    private static long mix(long hash, long value) {
        long mixed = (hash ^ value) * 0x9E3779B97F4A7C15L;
        mixed = (mixed ^ mixed >>> 32) * 0xD6E8FEB86659FD93L;
        return mixed ^ mixed >>> 29;
    }

    @Override
    public String toString() {
        StringBuilder text =
                new StringBuilder("epoch " + epoch + (electing ? " electing" : " granted to n" + granted[epoch])
                        + ", acknowledged " + Wal.toString(acknowledged) + ", " + recorded);
        for (int node = 0; node < servers.length; node++) {
            text.append("\n    n").append(node).append(' ').append(servers[node]);
        }
        return text.toString();
    }
}
