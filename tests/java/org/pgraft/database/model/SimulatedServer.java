package org.pgraft.database.model;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.database.condition.Activity;
import org.pgraft.database.condition.Replay;
import org.pgraft.database.condition.Replay.Stall;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.database.rules.PrimaryQuorum;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Candidacy;
import org.pgraft.database.rules.ServerReport.Data;
import org.pgraft.database.rules.ServerReport.Member;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.rules.ServerReport.Serving;
import org.pgraft.database.rules.ServerReport.Standby;
import org.pgraft.database.rules.ServerReport.Upstream;
import org.pgraft.database.rules.ServerReport.UserData;
import org.pgraft.shared.postgres.WalEnd;

/**
 * A PostgreSQL server of the simulation. Its WAL is a list of the epochs in which the records were written. Records
 * from before the first primary contain an id too, because servers can have written different ones on the same
 * timeline.
 */
final class SimulatedServer {
    private static final long CREATED_BY_INITDB = 1;
    private static final int EPOCH_BITS = 32;

    final int node;

    /** 0: the server never becomes the primary. */
    final int priority;

    final List<Long> wal = new ArrayList<>();
    final Map<Integer, Long> confirmed = new HashMap<>();

    /** When each standby has last replied, if the simulation has clocks. */
    final Map<Integer, Long> heardNanos = new HashMap<>();

    Role role = Role.STANDBY;
    long systemId;
    long ownWal;
    UserData userData = UserData.NONE;
    long promised;
    long follows;
    long ended;
    int copied;
    int firstRecord;
    boolean off;
    boolean admitted;
    boolean receiving;

    /** Whether the primary shuts down. Its engine has ended, and it only sends the rest of its WAL. */
    boolean closing;

    /** Changes the files while the server is stopped. */
    Runnable offline = () -> {};

    /** The epoch for which the server is being promoted, 0 for none. */
    long promoting;

    /** The end of the replayed WAL if replay hangs; otherwise null. The server still receives and confirms WAL. */
    WalEnd hangsAt;

    /** The last epoch in which a promotion has begun. A second one in the same epoch is impossible. */
    private long begun;

    PrimaryQuorum.Counting counting = PrimaryQuorum.Counting.NONE;

    /** The version that the last change proposed by this primary creates. */
    long proposed;

    /** Whether the node has read the replicated state since the start. */
    boolean informed;

    /** The replicated state as this node has applied it. */
    FailoverState seen = FailoverState.INITIAL;

    /** The content of its pgraft directory at the last restore. */
    FlushedWal flushed = FlushedWal.NONE;

    SimulatedServer(int node, int priority) {
        this.node = node;
        this.priority = priority;
        systemId = node;
        ownWal = node;
        wal.add(CREATED_BY_INITDB);
    }

    /** Before the cluster was created, the server was a primary and has written a record. */
    void write(long id) {
        wal.add(id << EPOCH_BITS | CREATED_BY_INITDB);
        ownWal = id;
    }

    /** Before the cluster was created, the server became a copy of another one that was stopped. */
    void clone(SimulatedServer source) {
        wal.clear();
        wal.addAll(source.wal);
        systemId = source.systemId;
        ownWal = source.ownWal;
        userData = source.userData;
    }

    /** Before the cluster was created, the server was a standby that has received a part of the primary's WAL. */
    void follow(SimulatedServer primary, int records) {
        clone(primary);
        wal.subList(records, wal.size()).clear();
        ownWal = 0;
    }

    WalEnd end() {
        return end(wal);
    }

    static WalEnd end(List<Long> records) {
        return new WalEnd(records.get(records.size() - 1) & (1L << EPOCH_BITS) - 1, records.size());
    }

    /** The same commits on the first timeline, as after pg_upgrade. A second conversion changes nothing. */
    static List<Long> converted(List<Long> records) {
        return records.stream()
                .map(each -> each >> EPOCH_BITS == 0 ? each << EPOCH_BITS | CREATED_BY_INITDB : each)
                .toList();
    }

    boolean consistent() {
        return role != Role.FAILED && wal.size() >= copied;
    }

    /** Replay stops, if the server streams the timeline on which its WAL ends. */
    void hang() {
        if (role == Role.STANDBY && hangsAt == null && consistent() && follows == end().epoch()) {
            hangsAt = end();
        }
    }

    Stall stall() {
        return hangsAt == null || hangsAt.equals(end()) ? Stall.NONE : Stall.HANGS;
    }

    ServerReport report() {
        return report(hangsAt != null ? hangsAt : end());
    }

    ServerReport report(WalEnd end) {
        final Map<Integer, Standby> standbys = new HashMap<>();
        confirmed.forEach((standby, position) ->
                standbys.put(standby, new Standby(position, heardNanos.getOrDefault(standby, 0L))));
        return new ServerReport(
                new Member(node, "10.0.0." + node + ":5432", priority),
                new Data(systemId, ownWal, userData),
                role,
                new Candidacy(
                        promised,
                        role == Role.STANDBY && (follows == promised || (follows == 0 && hangsAt == null)),
                        consistent(),
                        promoting,
                        hangsAt == null ? Replay.NONE : new Replay(end(), stall())),
                end,
                new Upstream(receiving, ended),
                new Serving(firstRecord, 0, 0, admitted, standbys),
                Activity.STARTING.condition(),
                new ServerReport.Flushed(wal.size(), false),
                "");
    }

    /**
     * Every start is a start as a standby, which has forgotten its promise. It must read the replicated state before it
     * acts.
     */
    void restart() {
        if (role == Role.PRIMARY) {
            ownWal = end().hashCode();
        }
        role = Role.STANDBY;
        hangsAt = null;
        promoting = 0;
        promised = 0;
        informed = false;
        follows = 0;
        ended = 0;
        confirmed.clear();
        counting = PrimaryQuorum.Counting.NONE;
        proposed = 0;
        admitted = false;
        receiving = false;
        closing = false;
        offline.run();
    }

    /** The data directory goes back in time, but the pgraft directory does not. */
    void restore(int records, FailoverState state) {
        flushed = flushed.with(report(), state);
        restart();
        wal.subList(records, wal.size()).clear();
        ownWal = 0;
        begun = 0;
    }

    /** The node applies the replicated state. */
    void read(FailoverState state) {
        seen = state;
        informed = true;
    }

    void beginPromotion() {
        if (begun < promised) {
            begun = promised;
            promoting = promised;
            follows = 0;
        }
    }

    /**
     * The server becomes the primary of the epoch for which it was elected, although it may have promised a later one.
     */
    void endPromotion() {
        role = Role.PRIMARY;
        wal.add(promoting);
        promoting = 0;
        firstRecord = wal.size();
    }

    /** A copy of the first records of the source. It is consistent when it has all of them. */
    void copy(SimulatedServer source, int records) {
        final List<Long> kept = List.copyOf(source.wal.subList(0, records));
        wal.clear();
        wal.addAll(kept);
        if (wal.isEmpty()) {
            wal.add(source.wal.get(0));
        }
        copied = source.wal.size();
        systemId = source.systemId;
        userData = source.userData;
        restart();
        ownWal = 0;
    }

    boolean startsWith(List<Long> prefix) {
        return startsWith(wal, prefix);
    }

    static boolean startsWith(List<Long> wal, List<Long> prefix) {
        return wal.size() >= prefix.size() && wal.subList(0, prefix.size()).equals(prefix);
    }

    int commonRecords(SimulatedServer other) {
        int records = 0;
        while (records < Math.min(wal.size(), other.wal.size())
                && wal.get(records).equals(other.wal.get(records))) {
            records++;
        }
        return records;
    }

    @Override
    public String toString() {
        return "n" + node + " " + role + " " + wal + " promised " + promised + " follows " + follows + " copied "
                + copied + " " + counting;
    }
}
