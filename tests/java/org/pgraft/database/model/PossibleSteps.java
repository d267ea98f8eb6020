package org.pgraft.database.model;

import static org.pgraft.database.model.Cluster.NONE;
import static org.pgraft.database.model.Cluster.nodes;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.node.settings.FailoverSettings;

/** The steps that the rules of failover permit in one state of a cluster. {@link Cluster} has their effects. */
final class PossibleSteps {
    private final Cluster cluster;
    private final Mechanisms rules;
    private final Bounds bounds;
    private final Server[] servers;
    private final List<Step> steps = new ArrayList<>();

    private PossibleSteps(Cluster cluster) {
        this.cluster = cluster;
        rules = cluster.rules;
        bounds = cluster.bounds;
        servers = cluster.servers;
    }

    static List<Step> of(Cluster cluster) {
        PossibleSteps possible = new PossibleSteps(cluster);
        possible.addAll();
        return possible.steps;
    }

    private void addAll() {
        if (cluster.epoch < bounds.epochs()) {
            add(Step.Action.OPEN_ELECTION, NONE, NONE, Cluster::openElection);
        }
        if (cluster.remaining != null) {
            add(Step.Action.REMOVE_OTHER_QUORUMS, NONE, NONE, next -> next.recorded(Set.of(cluster.remaining)));
        }
        for (int node = 0; node < servers.length; node++) {
            int self = node;
            if (servers[node].leads > 0
                    || rules.promiseAfterRestart(servers[node].promised) != servers[node].promised) {
                add(Step.Action.RESTART, node, NONE, next -> next.restart(self));
            }
            if (servers[node].leads > 0) {
                addPrimarySteps(node);
            } else {
                addElectionSteps(node);
                addReplicationSteps(node);
            }
            if (cluster.priorityChanges < bounds.priorityChanges()) {
                add(Step.Action.CHANGE_PRIORITY, node, NONE, next -> next.changePriority(self));
            }
            for (int length = 0;
                    cluster.restores < bounds.restores() && length < Wal.length(servers[node].wal);
                    length++) {
                int kept = length;
                add(Step.Action.RESTORE, node, NONE, next -> next.restore(self, kept));
            }
        }
    }

    private void add(Step.Action action, int node, int other, Consumer<Cluster> change) {
        Cluster next = new Cluster(cluster);
        change.accept(next);
        steps.add(new Step(action, node, other, next));
    }

    private void addPrimarySteps(int self) {
        Server primary = servers[self];
        if (Wal.length(primary.wal) < bounds.records()) {
            add(Step.Action.WRITE, self, NONE, next -> next.servers[self].wal = Wal.append(primary.wal, primary.leads));
        }
        int flushed = primary.flushedByQuorum(self);
        boolean enoughCopies = !bounds.strict() || primary.quorum.copies() >= bounds.copies();
        // Nobody relies on commits that do not wait. The lease of a primary from before such an epoch has expired.
        boolean reliable = !primary.asynchronous
                && primary.leads >= cluster.lossEpoch
                && rules.mayServe(loss(primary.lossAllowed), loss(false));
        if (reliable
                && enoughCopies
                && rules.mayAcknowledge(primary.leads, Wal.end(flushed))
                && !Wal.startsWith(cluster.acknowledged, flushed)) {
            add(Step.Action.ACKNOWLEDGE, self, NONE, next -> next.acknowledge(primary.leads, flushed));
        }
        if (primary.leads == cluster.epoch) {
            addQuorumSteps(self, flushed);
            if (primary.asynchronous != cluster.lossAllowed) {
                add(Step.Action.RECORD_LOSS, self, NONE, next -> next.recordLoss(self));
            }
        }
    }

    /** How many bytes of WAL may be lost. */
    private static long loss(boolean allowed) {
        return allowed ? Long.MAX_VALUE : FailoverSettings.NO_LOSS;
    }

    /** Only the primary of the current epoch changes the recorded quorums: compare and swap on the epoch. */
    private void addQuorumSteps(int self, int flushed) {
        Server primary = servers[self];
        for (int nodes = 1; nodes < 1 << servers.length && cluster.quorumChanges < bounds.quorumChanges(); nodes++) {
            CommitQuorum quorum = CommitQuorum.of(nodes(nodes), bounds.copies());
            if (rules.mayCountBy(quorum, self) && !cluster.recorded.contains(quorum) && mayRecord(quorum)) {
                add(Step.Action.RECORD_QUORUM, self, NONE, next -> next.record(quorum, self));
            }
        }
        boolean known = rules.knowsQuorums(0, cluster.remaining == null ? 0 : 1);
        for (CommitQuorum quorum : cluster.recorded) {
            if (known && !quorum.equals(primary.quorum) && rules.mayCountBy(quorum, self)) {
                add(Step.Action.COUNT_BY_OTHER_QUORUM, self, NONE, next -> next.countBy(quorum, self));
            }
        }
        if (cluster.recorded.size() > 1
                && rules.mayRemoveOthers(cluster.epoch, Wal.end(flushed), primary.lengthAtSwitch)) {
            add(Step.Action.PROPOSE_TO_REMOVE_OTHERS, self, NONE, next -> next.remaining = primary.quorum);
        }
    }

    private void addElectionSteps(int self) {
        Server standby = servers[self];
        if (cluster.electing && standby.promised < cluster.epoch) {
            add(Step.Action.PROMISE_AND_REPORT, self, NONE, next -> next.promise(self));
        }
        if (cluster.electing && standby.report != NONE && !cluster.isOutdated(self) && mayGrant(self)) {
            add(Step.Action.GRANT, self, NONE, next -> next.grant(self));
        }
        if (cluster.electing
                && standby.promised == cluster.epoch
                && standby.isConsistent()
                && rules.mayLead(standby.priority)
                && !cluster.isOutdated(self)
                && rules.mayLose(loss(cluster.lossAllowed), 0)) {
            add(Step.Action.GRANT_WITH_LOSS, self, NONE, next -> next.grantAlone(self));
        }
        for (int grantedEpoch = 1; grantedEpoch <= cluster.epoch; grantedEpoch++) {
            int promoted = grantedEpoch;
            if (cluster.granted[promoted] == self
                    && rules.mayLead(standby.priority)
                    && rules.mayPromote(promoted, standby.promised, Wal.end(standby.wal))
                    && standby.isConsistent()
                    && !cluster.isOutdated(self)
                    && Wal.length(standby.wal) < bounds.records()) {
                add(Step.Action.PROMOTE, self, NONE, next -> next.promote(self, promoted));
            }
        }
    }

    private void addReplicationSteps(int self) {
        Server standby = servers[self];
        if (!rules.keepsForkSegment() && standby.wal != Wal.EMPTY && Wal.lastEpoch(standby.wal) < standby.follows) {
            add(Step.Action.RESTART, self, NONE, next -> next.loseLastRecord(self));
        }
        for (int node = 0; node < servers.length; node++) {
            int source = node;
            Server primary = servers[source];
            if (primary.leads == 0) {
                continue;
            }
            int length = Wal.length(standby.wal);
            boolean forked = cluster.isForked(self, source);
            if (standby.follows == primary.leads) {
                if (length < Wal.length(primary.wal) && !forked) {
                    add(
                            Step.Action.STREAM,
                            self,
                            source,
                            next -> next.servers[self].wal = Wal.truncate(primary.wal, length + 1));
                }
                if (length > primary.confirmed[self] && rules.mayConfirm(standby.promised, primary.leads)) {
                    add(Step.Action.CONFIRM, self, source, next -> next.servers[source].confirmed[self] = length);
                }
            }
            if (standby.promised <= primary.leads) {
                if (rules.mayFollow(forked) && standby.follows != primary.leads) {
                    add(Step.Action.FOLLOW, self, source, next -> next.follow(self, source));
                }
                if (rules.mayRebuild(cluster.recorded, self)) {
                    if (forked && standby.isConsistent()) {
                        add(
                                Step.Action.REWIND,
                                self,
                                source,
                                next -> next.rebuild(self, source, Wal.fork(standby.wal, primary.wal)));
                    }
                    add(Step.Action.BASE_BACKUP, self, source, next -> next.rebuild(self, source, 0));
                }
            }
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
                && rules.mayGrant(cluster.recorded, nodes(reporters))
                && rules.decisive(cluster.recorded, nodes(reporters), nodes(electable)).stream()
                        .allMatch(node ->
                                rules.isAsAdvanced(Wal.end(servers[candidate].report), Wal.end(servers[node].report)));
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
}
