package org.pgraft.database.health;

import org.pgraft.shared.health.ServerState;

/** What a server does or waits for, as {@code ServerDecision} decides it. */
public enum Activity {
    /** A primary that waits for nothing. */
    RUNNING(ServerState.RUNNING),
    /** A standby that follows the primary. */
    STREAMING(ServerState.STREAMING),
    /** A delayed standby that replays its WAL before it connects to the primary. */
    DELAYED(ServerState.DELAYED),
    /** A witness. */
    VOTING(ServerState.VOTING),
    VOTING_WITH_DATA(
            ServerState.VOTING,
            "its user data is not used",
            "{server} is a witness, so it has no copy of the primary. A superuser can read its old data there after"
                    + " SET pgraft.fence_reads = off. When you no longer need it, replace its data directory by a new"
                    + " one (initdb)."),
    STARTING(
            ServerState.STARTING,
            "pgraft is starting",
            "Wait. If this takes longer than a minute, the server log of {server} has the reason."),
    INSPECTING(
            ServerState.STARTING,
            "checking whether it has data",
            "Wait. If this takes longer than a minute, the server log of {server} has the reason."),
    AWAITING_FIRST_PRIMARY(
            ServerState.WAITING,
            "waiting for the first primary",
            "Wait. If this takes longer than a minute, the server log of {server} has the reason."),
    AWAITING_ELECTION(ServerState.WAITING, "waiting for the election of a primary", "Wait a few seconds."),
    AWAITING_PROMOTION(
            ServerState.WAITING,
            "waiting for its promotion",
            "Wait a few seconds. The server needs another election if it has restarted."),
    PROMOTING(
            ServerState.PROMOTING,
            "being promoted",
            "Wait. If this takes long, the server log of {server} has the reason, for example a slow"
                    + " recovery_end_command."),
    DEMOTING(
            ServerState.STOPPING,
            "restarting as a standby",
            "Wait. If this takes longer than a minute, the server log of {server} has the reason."),
    HANDING_OVER(
            ServerState.STOPPING,
            "handing over to another server",
            "Wait. A switchover that takes longer than 90 seconds is canceled."),
    AWAITING_SHUTDOWN(
            ServerState.WAITING,
            "waiting to shut down",
            "Wait for the handover and the poolers. A smart shutdown also waits until all sessions have ended."),
    REPLAYING(
            ServerState.STARTING, "replaying its WAL", "Wait. This can take minutes if the server was down for long."),
    OTHER_DATA(
            ServerState.FAILED,
            "has user data of another cluster",
            "If you do not need this data, stop {server}, move its data directory away, create a new one with initdb,"
                    + " and start it. It then copies the primary."),
    OLD_GENERATION(
            ServerState.FAILED,
            "has data from before the recovery, which the primary lacks",
            "To read this data, connect to {server} as a superuser, and run SET pgraft.fence_reads = off. To let it"
                    + " follow the primary, run pgraft reinit {server}. Its present files are kept."),
    OLD_DATA(
            ServerState.WAITING,
            "has the data from before the last upgrade or restore",
            "Wait until the server has restarted. Do not delete its files."),
    KEPT(
            ServerState.WAITING,
            "keeps the old release of PostgreSQL",
            "To upgrade {server}, too, run pgraft upgrade --finish. To return to its data, run pgraft upgrade"
                    + " --rollback."),
    STILL_COUNTING(
            ServerState.WAITING,
            "waiting until it no longer counts for commits",
            "Wait a few seconds. If this takes longer, look at the primary in pgraft.failover_status, and correct its"
                    + " problem."),
    REWINDING(
            ServerState.REWINDING,
            "removing changes that the primary does not have",
            "Wait until the server has restarted."),
    COPYING(
            ServerState.COPYING,
            "copying the primary",
            "Wait until the copy is complete. The server then restarts by itself."),
    RECOVERY_FAILED(
            ServerState.FAILED,
            "recovery has failed",
            "Remove the cause, for example free disk space. The server keeps its files, and tries again by itself. If"
                    + " they are corrupted, run SELECT pgraft_reinit('{server}') on the primary.");

    private final Condition condition;

    /** The server works normally. */
    Activity(ServerState state) {
        condition = new Condition(state, Obstacle.NONE);
    }

    Activity(ServerState state, String detail, String hint) {
        condition = new Condition(state, new Obstacle(detail, hint));
    }

    /** The text for the server log. */
    public String text() {
        return condition.obstacle().isNone()
                ? condition.state().word()
                : condition.obstacle().cause();
    }

    /** What operators see if a process delays this activity. */
    public Condition delayedBy(String process) {
        final String hint =
                " If nothing changes, check on {server} whether this process is stopped, or waits for a disk.";
        return new Condition(
                condition.state(),
                new Obstacle(
                        text() + ", delayed by " + process, condition.obstacle().hint() + hint));
    }

    /** What operators see. */
    public Condition condition() {
        return condition;
    }
}
