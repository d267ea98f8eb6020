package org.pgraft.database.model;

import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.pgraft.database.rules.CommitQuorum;

/**
 * One state of a cluster, and how each step changes it. A server that is down, paused or cut off is a server that takes
 * no step, so these faults need no steps of their own. There is no time: no commit may depend on a lease.
 */
final class Cluster {
    static final int NONE = -1;

    final Mechanisms rules;
    Bounds bounds;

    /** The replicated state: Raft decides each change of it atomically. */
    int epoch = 1;

    boolean electing;
    final int[] granted = new int[Wal.MAX_EPOCH + 1];
    Set<CommitQuorum> recorded;

    /** Whether elections may lose commits, because the primary does not wait for standbys. */
    boolean lossAllowed;

    /**
     * The primary has proposed to remove all other quorums; null if not. Another change makes the proposal obsolete.
     */
    CommitQuorum remaining;

    final Server[] servers;

    /**
     * For checking only: the longest WAL of which clients know that it is committed, and how often settings changed.
     */
    int acknowledged = Wal.EMPTY;

    int quorumChanges;
    int priorityChanges;
    int restores;

    /** For checking only: the last epoch whose primary did not wait for standbys. */
    int lossEpoch;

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

    Cluster(Cluster from) {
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
        return PossibleSteps.of(this);
    }

    void openElection() {
        epoch++;
        electing = true;
        remaining = null;
        for (Server server : servers) {
            server.report = NONE;
        }
    }

    /** A server whose copy does not count promises too, but it is no candidate. */
    void promise(int self) {
        Server standby = servers[self];
        standby.promised = epoch;
        if (!isOutdated(self)
                && recorded.stream().anyMatch(quorum -> quorum.servers().contains(self))) {
            standby.report = standby.isConsistent() ? standby.wal : Wal.EMPTY;
        }
    }

    void grant(int self) {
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
    void grantAlone(int self) {
        recorded(Set.of(CommitQuorum.of(Set.of(self), 0)));
        grant(self);
    }

    /** From now on, clients know whether commits can be lost. */
    void recordLoss(int self) {
        lossAllowed = servers[self].asynchronous;
        servers[self].lossAllowed = lossAllowed;
        remaining = null;
        if (lossAllowed) {
            lossEpoch = epoch;
            acknowledged = Wal.EMPTY;
        }
    }

    /** Promotion writes the end-of-recovery record, the first one of the new timeline. */
    void promote(int self, int grantedEpoch) {
        Server server = servers[self];
        if (server.priority == 0) {
            throw new Violation("n" + self + " was promoted, although its priority is 0");
        }
        server.leads = grantedEpoch;
        server.follows = 0;
        server.wal = Wal.append(server.wal, grantedEpoch);
    }

    /** A crash, a clean restart or a demotion: every start is a start as a standby. */
    void restart(int self) {
        Server server = servers[self];
        server.leads = 0;
        server.follows = 0;
        server.promised = rules.promiseAfterRestart(server.promised);
        server.lengthAtSwitch = 0;
        server.confirmed = new int[servers.length];
    }

    /** An operator changes the setting, and restarts the server. */
    void changePriority(int self) {
        restart(self);
        servers[self].priority = 1 - servers[self].priority;
        priorityChanges++;
    }

    /** An operator puts a backup or a snapshot in place, which has only the first records. */
    void restore(int self, int length) {
        Server server = servers[self];
        restart(self);
        if (server.isConsistent() && Wal.end(server.wal).compareTo(Wal.end(server.beforeRestore)) > 0) {
            server.beforeRestore = server.wal;
        }
        server.wal = Wal.truncate(server.wal, length);
        restores++;
    }

    boolean isOutdated(int node) {
        return !rules.mayReport(Wal.end(servers[node].wal), Wal.end(servers[node].beforeRestore));
    }

    /** True if the standby has WAL, or an unfinished copy needs WAL, that is not in the primary's history. */
    boolean isForked(int standby, int primary) {
        return !Wal.startsWith(servers[primary].wal, servers[standby].wal)
                || !servers[standby].isConsistent() && !Wal.startsWith(servers[primary].wal, servers[standby].copied);
    }

    void loseLastRecord(int self) {
        Server standby = servers[self];
        standby.wal = Wal.truncate(standby.wal, Wal.length(standby.wal) - 1);
        standby.follows = 0;
    }

    void follow(int self, int source) {
        servers[self].follows = servers[source].leads;
        servers[self].promised = servers[source].leads;
        servers[source].confirmed[self] = 0;
    }

    /** pg_rewind or pg_basebackup: the copy is consistent once it has all WAL that the source has now. */
    void rebuild(int self, int source, int length) {
        Server server = servers[self];
        server.wal = Wal.truncate(servers[source].wal, length);
        server.copied = servers[source].wal;
        server.follows = 0;
        server.promised = servers[source].leads;
        server.report = NONE;
    }

    void record(CommitQuorum quorum, int self) {
        quorumChanges++;
        if (rules.recordsQuorumFirst()) {
            Set<CommitQuorum> all = new HashSet<>(recorded);
            all.add(quorum);
            recorded(all);
        } else {
            countBy(quorum, self);
        }
    }

    void recorded(Set<CommitQuorum> quorums) {
        recorded = quorums;
        remaining = null;
    }

    void countBy(CommitQuorum quorum, int self) {
        servers[self].quorum = quorum;
        servers[self].lengthAtSwitch = Wal.length(servers[self].wal);
    }

    /** The guarantee: what clients know to be committed is a prefix of the WAL of every later primary. */
    void acknowledge(int byEpoch, int wal) {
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
    static Set<Integer> nodes(int bits) {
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
