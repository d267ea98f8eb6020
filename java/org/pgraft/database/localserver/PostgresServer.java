package org.pgraft.database.localserver;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.pgraft.database.health.Activity;
import org.pgraft.database.health.Condition;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.health.PostgresErrors;
import org.pgraft.database.health.Replay.Stall;
import org.pgraft.database.prewarm.BufferPool;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.LeaderView;
import org.pgraft.database.rules.PrimaryQuorum;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Fault;
import org.pgraft.shared.postgres.WalEnd;

/**
 * The PostgreSQL server of this node. It does what it was told last, and reports what it does.
 *
 * <p>One thread at a time calls the methods, except {@link #renewLease} and {@link #serves}, which any thread may call.
 * They do not block.
 */
public interface PostgresServer {
    /**
     * What a server can do itself. {@code PgraftFailoverAction} in {@code native/shmem/failover_page.h} has the same
     * names.
     */
    enum Action {
        /** Continue. */
        NONE,
        /** Look for data of users. */
        INSPECT,
        /** Stream from the primary. */
        FOLLOW,
        /** Become the primary. */
        PROMOTE,
        /** Finish the commits in progress, then restart as a standby, or stop if this was requested. */
        HAND_OVER,
        /** Restart as a standby. */
        RESTART,
        /** Wait. Clients may not read, because the server has other data than the primary. */
        FENCE,
        /** Stop as requested. No other server takes over. */
        STOP,
        /** Begin like {@link #HAND_OVER}, but wait when the poolers have paused. */
        DRAIN
    }

    /**
     * What the server cannot solve alone. {@code PgraftServerProblem} in {@code native/shmem/failover_page.h} has the
     * same names.
     */
    enum Problem {
        NONE("", ""),
        /**
         * PostgreSQL ignores each reload, so the server could not admit clients after a promotion. It would not start
         * again either.
         */
        INVALID_FILES(
                "the configuration files contain errors; see pg_file_settings",
                "On {server}, run SELECT * FROM pg_file_settings WHERE error IS NOT NULL, correct the files, and run"
                        + " SELECT pg_reload_conf()."),
        /** The server must restart to replay the WAL of a primary with higher settings. */
        LOW_LIMITS(
                "waiting for a restart with the higher settings of the primary",
                "Start the members that are down. It restarts by itself when the majority can spare it."),
        /** A member does not start without pgraft and failover. */
        NO_FAILOVER(
                "the configuration files turn off pgraft or failover, so this server would not start again",
                "On {server}, add pgraft to shared_preload_libraries, and set pgraft.failover = on. Check"
                        + " postgresql.auto.conf too. To stop using pgraft, first run SELECT"
                        + " pgraft_failover_disable()."),
        /** The server works, because a reload ignores such an error. */
        PREVENTS_START(
                "this server would not start again, because of an error in its configuration; see its log",
                "Correct the error that the log of {server} names, and run SELECT pg_reload_conf()."),
        /** A delayed standby removes this WAL before it replays it, so it needs no rewind. */
        FORKED(
                "waiting for a restart that removes WAL which the primary does not have",
                "It restarts by itself when the majority can spare it, and keeps its delay.");

        private final Obstacle obstacle;

        Problem(String text, String hint) {
            obstacle = new Obstacle(text, hint);
        }

        /** Whether the server would not start again. */
        public boolean preventsStart() {
            return this == INVALID_FILES || this == NO_FAILOVER || this == PREVENTS_START;
        }

        /** Whether the server restarts as soon as the leader allows it. */
        public boolean needsRestart() {
            return this == LOW_LIMITS || this == FORKED;
        }

        /** The description for operators. */
        public Obstacle obstacle() {
            return obstacle;
        }
    }

    /**
     * Another member.
     *
     * @param slot name of its replication slot, and of its connections
     * @param end end of its WAL, 0 if unknown
     */
    record Peer(int node, String slot, long end) {}

    /**
     * What poolers learn from this server.
     *
     * @param generation the generation of the cluster to which its data belongs
     * @param addresses host and port of each member that is not a witness, by node id; empty while it does not respond
     * @param removed the nodes whose removal is committed
     */
    record Membership(long generation, int node, Map<Integer, String> addresses, Set<Integer> removed) {}

    /**
     * The test whether clients can use the server. It repeats the same steps.
     *
     * @param progressNanos when a step has last made progress, on the boot clock; 0 until all steps have succeeded
     * @param next what is wrong if the current step fails
     */
    record Probe(long progressNanos, Fault next) {}

    /**
     * A recovery that has failed.
     *
     * @param reason PostgreSQL's message
     * @param dueNanos when the next attempt is due, on the boot clock
     */
    record FailedRecovery(String reason, long dueNanos) {
        public boolean isDue(long nowNanos) {
            return nowNanos >= dueNanos;
        }

        /** The description for operators. */
        public Condition condition(long nowNanos) {
            final long seconds = Math.max(0, TimeUnit.NANOSECONDS.toSeconds(dueNanos - nowNanos));
            return PostgresErrors.recovery(
                    Activity.RECOVERY_FAILED.text() + ", next attempt in " + seconds + " s", reason);
        }
    }

    /**
     * The epoch before this server is a member of a cluster. A standby then follows the primary that its own settings
     * name.
     */
    long NO_CLUSTER = 0;

    /**
     * Returns the state of the server; empty if pgraft does not control it or it is still starting.
     *
     * @param member the name and address of the server
     */
    Optional<ServerReport> report(ServerReport.Member member);

    /** Its reloads and planned restarts. Any thread may call this. */
    ServerMaintenance maintenance();

    /** What the server needs help with. */
    Problem problem();

    /**
     * Lets the server compare its locales and libraries with those of the others. A primary does that only if a standby
     * lacks something, because reading the catalog can write WAL on a primary.
     */
    void compareRequirements(LeaderView seen, int primary);

    /** Problems that have no effect yet, such as a certificate that expires soon. */
    default List<Obstacle> warnings() {
        return List.of();
    }

    /** The shared buffers of the server. */
    default BufferPool buffers() {
        return BufferPool.NONE;
    }

    /**
     * A file or directory that the server has lost; empty if there is none. The server is not promotable until it is
     * back.
     */
    String missingFile();

    /** The end of the WAL that a standby has on disk. It may not have replayed all of it. */
    long received();

    /** Whether this is a standby that can be read and replays WAL. A server can be promotable without that. */
    boolean isReplaying();

    /** What it means if replay makes no progress from now on; {@link Stall#NONE} if it has nothing to do. */
    Stall replayStall();

    /** Whether this is a delayed standby that receives no WAL, because it must first replay the WAL that it has. */
    boolean isDelayed();

    /** Whether replay has reached the end of the WAL since the start. Until then, this end is unknown. */
    boolean hasReplayed();

    /** Sets the position after which a delayed standby removes its WAL, see {@link FailoverState#fork}. */
    void fork(WalEnd fork);

    /** Sets before which positions a primary invalidates its logical slots. Call it before {@link #apply}. */
    default void firstValidSlots(long failover, long local) {}

    /** Whether clients may read this standby. This does not change during an election of a primary. */
    boolean isReadable();

    /** Sets whether the server must not start without pgraft or without failover. */
    void guard(boolean needed);

    /** Whether the server does not start without pgraft. */
    boolean isGuarded();

    /**
     * Called repeatedly when this server is no longer a member. It may then start without pgraft. Another member can be
     * the primary, so a primary first restarts as a standby, unless failover was disabled before.
     */
    void leave();

    /** Whether this server is the primary and cannot archive its WAL. Any thread may call it. */
    boolean hasArchivingFailed();

    /** How far the test whether clients can use the server has come. */
    Probe probe();

    /** Why the server waits with {@link ServerReport.Role#FAILED}; otherwise empty. */
    Optional<FailedRecovery> failedRecovery();

    /** Why the standby could not stream from the current primary; empty if it has not failed yet. */
    String replicationError();

    /** The name and id of the process that delays the end of replay or a promotion; empty if none. */
    String delayedBy();

    /** Sets what does not work here, for operators who connect to this server. */
    void explain(List<Obstacle> obstacles);

    /**
     * Whether the server shall stop. A primary then waits for {@link Action#HAND_OVER} or {@link Action#STOP}, and any
     * server can wait for poolers or other members.
     */
    boolean isStopping();

    /** Whether the server is going to stop, whatever other members do. Its sessions can still delay that. */
    boolean isStopCertain();

    /** Sets until when a shutdown would end the majority. It waits that long, up to {@code pgraft.stop_wait}. */
    void neededUntil(long nanos);

    /** Whether a shutdown waits because of {@link #neededUntil}. Once it continues, it does not wait again. */
    boolean isStopDelayed();

    /** The steps of {@link Action#DRAIN} and {@link Action#HAND_OVER}. */
    HandOverSteps handOver();

    /**
     * Sets what to call when the server has changed.
     *
     * @param awaited called for the changes for which a failover waits
     * @param other called for other changes, for example for new WAL, until it returns true
     */
    void onChange(Runnable awaited, BooleanSupplier other);

    /**
     * Sets what the server shall do.
     *
     * @param promised the epoch to promise
     * @param upstream connection string of the primary; empty if there is none, or for {@link #NO_CLUSTER}
     */
    void apply(long promised, Action action, String upstream);

    /**
     * Sets the other members. Each has a slot on this server, which keeps the WAL that the member still needs.
     *
     * @param ownSlot name of this server's slot on the other members
     */
    void peers(String ownSlot, List<Peer> peers);

    /** Sets what poolers learn from this server. They do not use it before the first call. */
    default void announce(Membership membership) {}

    /**
     * Sets what the WAL archive has. A standby keeps the rest, and archives it if it is promoted.
     *
     * @param unarchived start of the WAL that the primary has not archived yet; 0 if it is unknown, so that the last
     *     one remains
     * @param timeline the latest timeline in the archive; 0 if it is unknown. The archive has all between this server's
     *     and this one
     */
    void archived(long unarchived, long timeline);

    /**
     * Whether a switchover waits for the replay of this standby. It then resumes replay, and ends the sessions that
     * block it.
     */
    void catchUp(boolean awaited);

    /** Makes a primary write and flush a record soon. Returns the end of its WAL before this record. */
    long writeRecord();

    /** Allows the server to act as the primary of an epoch until a time on the boot clock. */
    void renewLease(long epoch, long untilNanos);

    /** If the lease has expired, sessions no longer wait for its renewal. They end. */
    void giveUpLease(long nowNanos);

    /** Ends the sessions and the streaming of a server that no longer knows its cluster, until the next action. */
    default void isolate(long nowNanos) {
        giveUpLease(nowNanos);
        report(new ServerReport.Member(0, "", 0)).ifPresent(own -> apply(own.promised(), Action.FENCE, ""));
    }

    /**
     * Whether the sessions of the primary of an epoch work, or wait for the renewal of its lease. Otherwise they end.
     *
     * @param waitNanos how long they wait at most
     */
    boolean serves(long epoch, long waitNanos, long nowNanos);

    /**
     * Sets the standbys that must flush a commit before it is acknowledged.
     *
     * @param standbyNames the quorum as a value of {@code synchronous_standby_names}
     */
    void countBy(CommitQuorum quorum, String standbyNames);

    /** The quorum by which all processes of the server count. */
    PrimaryQuorum.Counting counting();

    /** Admits clients to the primary of an epoch. */
    void admit(long epoch);
}
