package org.pgraft.database.model;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Replay;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.rules.FailoverState;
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
 * that an upgrade has converted contain their former epoch, too.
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
    int firstRecord;
    boolean off;
    boolean admitted;
    boolean receiving;

    /** Changes the files while the server is stopped. */
    Runnable offline = () -> {};

    /** The epoch for which the server is being promoted, 0 for none. */
    long promoting;

    /** The end of the replayed WAL if replay hangs; otherwise null. The server still receives and confirms WAL. */
    WalEnd hangsAt;

    /** The last epoch in which a promotion has begun. A second one in the same epoch is impossible. */
    private long begun;

    PrimaryQuorum.Counting counting = PrimaryQuorum.Counting.NONE;

    /** The replicated state as this node has applied it. */
    FailoverState seen = FailoverState.INITIAL;

    SimulatedServer(int node, int priority) {
        this.node = node;
        this.priority = priority;
        systemId = node;
        ownWal = node;
        wal.add(CREATED_BY_INITDB);
    }

    /** The server becomes a standby that has received all WAL of the primary. */
    void follow(SimulatedServer primary) {
        wal.clear();
        wal.addAll(primary.wal);
        systemId = primary.systemId;
        ownWal = 0;
    }

    WalEnd end() {
        return end(wal);
    }

    static WalEnd end(List<Long> records) {
        return new WalEnd(records.getLast() & (1L << EPOCH_BITS) - 1, records.size());
    }

    /** The same commits on the first timeline, as after pg_upgrade. A second conversion changes nothing. */
    static List<Long> converted(List<Long> records) {
        return records.stream()
                .map(each -> each >> EPOCH_BITS == 0 ? each << EPOCH_BITS | CREATED_BY_INITDB : each)
                .toList();
    }

    /** Replay stops, if the server streams the timeline on which its WAL ends. */
    void hang() {
        if (role == Role.STANDBY && hangsAt == null && follows == end().epoch()) {
            hangsAt = end();
        }
    }

    Stall stall() {
        return hangsAt == null || hangsAt.equals(end()) ? Stall.NONE : Stall.HANGS;
    }

    ServerReport report() {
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
                        true,
                        promoting,
                        hangsAt == null ? Replay.NONE : new Replay(end(), stall())),
                hangsAt != null ? hangsAt : end(),
                new Upstream(receiving, ended),
                new Serving(firstRecord, 0, 0, admitted, standbys),
                Activity.STARTING.condition(),
                new ServerReport.Flushed(wal.size(), false),
                "");
    }

    /** Every start is a start as a standby, which has forgotten its promise. */
    void restart() {
        if (role == Role.PRIMARY) {
            ownWal = end().hashCode();
        }
        role = Role.STANDBY;
        hangsAt = null;
        promoting = 0;
        promised = 0;
        follows = 0;
        ended = 0;
        confirmed.clear();
        counting = PrimaryQuorum.Counting.NONE;
        admitted = false;
        receiving = false;
        offline.run();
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

    /** Restarts with a copy of the source. */
    void copy(SimulatedServer source) {
        restart();
        follow(source);
    }

    boolean startsWith(List<Long> prefix) {
        return startsWith(wal, prefix);
    }

    static boolean startsWith(List<Long> wal, List<Long> prefix) {
        return wal.size() >= prefix.size() && wal.subList(0, prefix.size()).equals(prefix);
    }

    @Override
    public String toString() {
        return "n" + node + " " + role + " " + wal + " promised " + promised + " follows " + follows + " " + counting;
    }
}
