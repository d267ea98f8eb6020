package org.pgraft.database.rules;

import java.util.Map;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.Replay;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.health.requirements.Lacks;
import org.pgraft.database.health.requirements.LogicalSlots;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;

/**
 * The state of a PostgreSQL server. Immutable.
 *
 * @param data which database it has
 * @param role what the server does
 * @param candidacy its part in elections
 * @param upstream on a standby: what it knows about the server of the primary
 * @param serving on a primary: how far it serves clients and standbys
 * @param condition what the server does or waits for, and what operators can do
 * @param flushed the WAL on its disk
 * @param columns lines of the form name=value that only operators read; see {@code native/failover/status_columns.c}
 */
public record ServerReport(
        Member member,
        Data data,
        Role role,
        Candidacy candidacy,
        WalEnd end,
        Upstream upstream,
        Serving serving,
        Condition condition,
        Flushed flushed,
        String columns) {
    /** What a server does. */
    public enum Role {
        /** It accepts writes, or would without fencing. */
        PRIMARY,
        /** It is in recovery. */
        STANDBY,
        /** Its recovery has failed. It cannot win an election. */
        FAILED
    }

    /** Whether a server has data of users. */
    public enum UserData {
        UNKNOWN,
        NONE,
        PRESENT
    }

    /** Why clients cannot use a server, or cannot add data. */
    public enum Fault {
        NONE("", ""),
        CONNECTIONS(
                "new connections are not answered",
                "Check the memory and the load of {server}, and whether somebody has stopped PostgreSQL's main"
                        + " process. If it does not continue, run kill -9 with the number in the first line of"
                        + " postmaster.pid, and start the server."),
        LOG(
                "the program that writes the server log hangs",
                "On {server}, check the program that receives the server log, for example PostgreSQL's process"
                        + " \"logger\", and its disk."),
        DATA(
                "the disk of the data directory does not respond or is read-only",
                "On {server}, check the disk, and the log of the kernel (dmesg)."),
        SPACE(
                "the disk of the data directory has too little free space",
                "Free disk space on {server}, or enlarge the disk."),
        WAL(
                "WAL cannot be written to disk",
                "On {server}, check the disk of pg_wal, and the log of the kernel (dmesg)."),
        /** A member with a later version has sent another fault. */
        UNKNOWN("clients cannot use the server", "The server log of {server} has the reason.");

        private final Obstacle obstacle;

        Fault(String text, String hint) {
            obstacle = new Obstacle(text, hint);
        }

        /** The description for operators. */
        public Obstacle obstacle() {
            return obstacle;
        }

        /** Whether the server still does what does not add data, such as reads and a shutdown. */
        public boolean allowsReads() {
            return this == NONE || this == SPACE;
        }
    }

    /**
     * A server of the cluster.
     *
     * @param node id of its node
     * @param address host and port at which the other members reach PostgreSQL
     * @param priority the server with the highest priority wins an election between servers with the same log; with 0,
     *     the server never becomes the primary; {@link FailoverSettings#WITNESS} for a witness
     */
    public record Member(int node, String address, int priority, SiteReport site) {
        /** A member of a cluster without sites. */
        public Member(int node, String address, int priority) {
            this(node, address, priority, SiteReport.DEFAULT);
        }

        public Member with(SiteReport changed) {
            return new Member(node, address, priority, changed);
        }

        /** Whether the server has no copy of the data, and only votes. */
        public boolean isWitness() {
            return priority == FailoverSettings.WITNESS;
        }

        /** Returns the same server with the lowest priority in elections. */
        public Member withLowestPriority() {
            return new Member(node, address, Math.min(priority, 1), site);
        }

        /** The same for a member without a vote, which must not become the primary. */
        public Member asLearner() {
            return new Member(node, address, Math.min(priority, 0), site);
        }
    }

    /**
     * Which database a server has.
     *
     * @param systemId PostgreSQL's system identifier
     * @param ownWal identifies the WAL that the server has written as a primary, until it streams from another one; 0
     *     if it has written none. Copies of the same stopped server have the same value
     * @param userData whether the server has data of users. Only without it may a copy of another cluster replace the
     *     data
     */
    public record Data(long systemId, long ownWal, UserData userData) {}

    /**
     * The part of a server in elections.
     *
     * @param promised the latest epoch that the server has promised. It confirms no WAL to the primary of an earlier
     *     epoch
     * @param ready whether the server keeps this promise and has replayed all of its WAL, so that its end is final
     * @param promotable whether no file is missing and the data is consistent, so that the server can be promoted when
     *     it is ready. A copy that still needs WAL of its source is not. The server may not be readable yet, or its
     *     replay may be paused
     * @param promoting the epoch for which the server ends its recovery; 0 if it does not. It then no longer confirms
     *     WAL, and becomes the primary of that epoch unless it restarts
     * @param replay what is known while it is not ready
     */
    public record Candidacy(long promised, boolean ready, boolean promotable, long promoting, Replay replay) {}

    /**
     * What a standby knows about the server from which it streams.
     *
     * @param receiving whether that server has sent a message in the last 700 ms
     * @param ended epoch of the last primary that has shut down and whose complete WAL this server has; 0 for none
     */
    public record Upstream(boolean receiving, long ended) {
        /** The server does not stream. */
        public static final Upstream NONE = new Upstream(false, 0);
    }

    /**
     * How far a server serves clients and standbys. On a standby, only {@code fault} and {@code lacks} are known.
     *
     * @param firstRecord position after the first record of its timeline, which ends the recovery
     * @param oldest start of the oldest WAL that the server still has
     * @param unarchived start of the WAL that is not archived yet; 0 if unknown
     * @param admitted whether clients are admitted
     * @param standbys the standbys that respond
     * @param fault why clients cannot use the server
     * @param lacks what the databases need, and its machine does not have
     */
    public record Serving(
            long firstRecord,
            long oldest,
            long unarchived,
            boolean admitted,
            Map<Integer, Standby> standbys,
            Fault fault,
            Lacks lacks) {
        /** The server is not a primary. */
        public static final Serving NONE = new Serving(0, 0, 0, false, Map.of());

        public Serving {
            standbys = Map.copyOf(standbys);
        }

        /** A server without a fault. */
        public Serving(
                long firstRecord, long oldest, long unarchived, boolean admitted, Map<Integer, Standby> standbys) {
            this(firstRecord, oldest, unarchived, admitted, standbys, Fault.NONE, Lacks.NONE);
        }

        private Serving with(Fault found) {
            return new Serving(firstRecord, oldest, unarchived, admitted, standbys, found, lacks);
        }

        /** The same for a server that lacks something. */
        public Serving with(Lacks found) {
            return new Serving(firstRecord, oldest, unarchived, admitted, standbys, fault, found);
        }
    }

    /**
     * A connected standby.
     *
     * @param flushed the position that it has flushed
     * @param heardNanos time of its last reply on the boot clock of the primary
     */
    public record Standby(long flushed, long heardNanos) {}

    /**
     * The WAL on the disk of a server.
     *
     * @param position the end of a record that it has flushed. A standby may not have replayed it yet
     * @param outdated whether the server lacks WAL that it had flushed, or may lack it; see {@link FlushedWal}
     * @param archived what the WAL archive has after it. The server asks only while there is no primary
     */
    public record Flushed(long position, boolean outdated, ArchivedWal archived) {
        /** The WAL of a server without an archive. */
        public Flushed(long position, boolean outdated) {
            this(position, outdated, ArchivedWal.NOTHING);
        }
    }

    /** Id of the server's node. */
    public int node() {
        return member.node();
    }

    /** See {@link Data}. */
    public long systemId() {
        return data.systemId();
    }

    /** See {@link Data}. */
    public long ownWal() {
        return data.ownWal();
    }

    /** See {@link Data}. */
    public UserData userData() {
        return data.userData();
    }

    /** See {@link Candidacy}. */
    public long promised() {
        return candidacy.promised();
    }

    /** See {@link Candidacy}. */
    public boolean ready() {
        return candidacy.ready();
    }

    /** See {@link Candidacy}. */
    public boolean promotable() {
        return candidacy.promotable();
    }

    /** See {@link Candidacy}. */
    public long promoting() {
        return candidacy.promoting();
    }

    /** See {@link Candidacy}. */
    public Replay replay() {
        return candidacy.replay();
    }

    /** Whether its replay hangs, so that it cannot take over. */
    public boolean hangs() {
        return replay().stall() == Stall.HANGS;
    }

    /**
     * Whether the server cannot replay its WAL, but knows where it ends at the latest. It cannot win an election, but
     * can count in one; see {@link Rules#mayCountWithoutReplay}.
     */
    public boolean knowsEndWithoutReplay() {
        return (role == Role.FAILED || replay().stall() != Stall.NONE)
                && !replay().received().equals(WalEnd.EMPTY);
    }

    /** See {@link Lacks}. */
    public LogicalSlots slots() {
        return serving.lacks().slots();
    }

    /** Whether its files went back in time. It then neither wins an election nor counts in one. */
    public boolean outdated() {
        return flushed.outdated();
    }

    /** The end of a record that it has flushed. */
    public WalEnd flushedEnd() {
        return new WalEnd(end.epoch(), flushed.position());
    }

    /** The end of the WAL that it is known to have. A standby may not have replayed all of it. */
    public WalEnd knownEnd() {
        return new WalEnd(end.epoch(), Math.max(end.position(), flushed.position()));
    }

    /** Whether the server is the primary of an epoch. */
    public boolean leads(long epoch) {
        return role == Role.PRIMARY && end.epoch() == epoch;
    }

    /** Whether the server itself has a problem, also if there is no primary. The others may wait for it. */
    public boolean hasOwnObstacle() {
        return role == Role.FAILED || hangs() || (ready() && !promotable());
    }

    /** Returns the same report with another condition. */
    public ServerReport withCondition(Condition found) {
        return with(serving, found, flushed, columns);
    }

    /** Returns the same report with one more of its {@link #columns}. */
    public ServerReport withColumn(String name, String value) {
        return with(serving, condition, flushed, columns + name + "=" + value + "\n");
    }

    /** Returns the same report with another fault. */
    public ServerReport withFault(Fault fault) {
        return with(serving.with(fault), condition, flushed, columns);
    }

    /** Returns the same report with another reason why replay makes no progress. */
    public ServerReport withStall(Stall stall) {
        final Candidacy changed =
                new Candidacy(promised(), ready(), promotable(), promoting(), new Replay(replay().received(), stall));
        return new ServerReport(member, data, role, changed, end, upstream, serving, condition, flushed, columns);
    }

    /** Returns the same report of a server whose files went back in time. */
    public ServerReport asOutdated() {
        return with(serving, condition, new Flushed(flushed.position(), true, flushed.archived()), columns);
    }

    /** Returns the same report with the answer of the WAL archive. */
    public ServerReport with(ArchivedWal archived) {
        return with(serving, condition, new Flushed(flushed.position(), flushed.outdated(), archived), columns);
    }

    /** The engine adds its findings to these parts. Only the server knows the others. */
    private ServerReport with(Serving service, Condition found, Flushed wal, String lines) {
        return new ServerReport(member, data, role, candidacy, end, upstream, service, found, wal, lines);
    }
}
