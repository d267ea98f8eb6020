package org.pgraft.database.switchover;

import java.util.concurrent.TimeUnit;
import org.pgraft.database.localserver.HandOverSteps.Order;
import org.pgraft.database.localserver.HandOverSteps.Progress;
import org.pgraft.database.localserver.HandOverSteps.State;
import org.pgraft.database.localserver.HandOverSteps.Step;

/**
 * Decides how long each step of a handover may take, and what happens then. A switchover never ends a session that is
 * committing: it is postponed instead, until the leader cancels it. A shutdown cannot be postponed.
 *
 * <p>The time is that of the server's last {@link Progress}. So a step never counts as late only because the server has
 * not looked at it. Immutable; {@link #next} is a pure function.
 *
 * @param begunNanos the start of this attempt
 * @param resumes how often the poolers have resumed in this attempt
 * @param heldUntilNanos until then, the order remains
 * @param notice what the server log shall say about this decision; empty for nothing
 */
public record HandOverDecision(Order order, long begunNanos, int resumes, long heldUntilNanos, String notice) {
    /** No handover. */
    public static final HandOverDecision NONE = new HandOverDecision(Order.NONE, 0, 0, 0, "");

    /**
     * The time for the checkpoint and all pauses of the poolers. The leader cancels a switchover after 90 s, and a cold
     * target can take 30 s of these.
     */
    private static final long PREPARATION_NANOS = TimeUnit.SECONDS.toNanos(45);

    private static final long SHUTDOWN_CHECKPOINT_NANOS = TimeUnit.SECONDS.toNanos(3);

    /**
     * The pause of a pooler can itself keep a transaction open, if that needs a second connection. So the poolers
     * resume a few times before transactions are ended.
     */
    private static final int RESUMES_MAX = 3;

    /** With whole seconds, each pause would meet a job that runs once per second at the same point. */
    private static final long RESUME_NANOS = TimeUnit.MILLISECONDS.toNanos(2300);

    /**
     * After this time, commits are ended that wait for anything but a disk or a standby. Any role could otherwise
     * prevent a switchover. They get the same time again to end.
     */
    private static final long INTERRUPT_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * A commit waits for up to two fsyncs here, and two on a standby. With slow disks, a fixed limit would postpone
     * each switchover. So this time begins again after each fsync, up to {@link #SLOW_COMMITS_NANOS}.
     */
    private static final long COMMITS_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final long SLOW_COMMITS_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long ANSWERS_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long POSTPONE_NANOS = TimeUnit.SECONDS.toNanos(5);

    /**
     * What the decision depends on, apart from the progress.
     *
     * @param mayClose whether the server may refuse transactions; otherwise it waits when the poolers have paused
     * @param stopping whether somebody stops the server
     * @param wouldStart whether it would start again
     */
    public record Situation(boolean mayClose, boolean stopping, boolean wouldStart) {}

    /** Whether the server works as before, until the next attempt. */
    public boolean isPostponed() {
        return order.last() == Step.NONE && heldUntilNanos != 0;
    }

    /** The next decision while the server shall hand over. */
    public HandOverDecision next(Progress progress, Situation situation) {
        final long now = progress.seenNanos();
        final boolean closed = progress.step().compareTo(Step.POOLERS) > 0;
        // The poolers can have paused just before the order to resume.
        final boolean held = now < heldUntilNanos && !situation.stopping() && (isPostponed() || !closed);
        if (progress.step() == Step.RESTART || held) {
            return with(order, "");
        }
        if (progress.state() == State.OVERDUE && !situation.stopping()) {
            return postponed(now, "");
        }
        if (!situation.wouldStart() && !situation.stopping()) {
            return postponed(now, "this server would not start again, because of an error in its configuration");
        }
        final Order proceed = Order.upTo(situation.mayClose() || closed ? Step.RESTART : Step.POOLERS);
        if (order.last() == Step.NONE) {
            return new HandOverDecision(proceed, now, 0, 0, "");
        }
        if (progress.state() == State.DONE || order.abandoned() == progress.sinceNanos()) {
            return with(new Order(proceed.last(), 0, order.abandoned()), "");
        }
        return switch (progress.step()) {
            case NONE, TRIAL, RESTART -> with(proceed, "");
            case CHECKPOINT -> inCheckpoint(progress, situation, proceed);
            case POOLERS -> inPoolers(progress, situation, proceed);
            case COMMITS -> inCommits(progress, situation, proceed);
            case ANSWERS ->
                progress.ageNanos() > ANSWERS_NANOS
                        ? abandon(progress, proceed, "ending sessions that may not have answered a commit")
                        : with(proceed, "");
        };
    }

    private HandOverDecision inCheckpoint(Progress progress, Situation situation, Order proceed) {
        return progress.ageNanos() > (situation.stopping() ? SHUTDOWN_CHECKPOINT_NANOS : PREPARATION_NANOS)
                ? abandon(progress, proceed, "handing over before the checkpoint is complete; the shutdown can be slow")
                : with(proceed, "");
    }

    private HandOverDecision inPoolers(Progress progress, Situation situation, Order proceed) {
        if (progress.state() != State.BLOCKED) {
            return with(proceed, "");
        }
        final long resumeEnds = progress.seenNanos() + RESUME_NANOS;
        final long nextPauseEnds = resumeEnds + progress.ageNanos();
        if (situation.stopping() || resumes >= RESUMES_MAX || nextPauseEnds > begunNanos + PREPARATION_NANOS) {
            // The server names the pooler in its log.
            return abandon(progress, proceed, "");
        }
        return new HandOverDecision(
                Order.upTo(Step.TRIAL),
                begunNanos,
                resumes + 1,
                resumeEnds,
                "letting the poolers resume, because a transaction is still open; the switchover will try again in"
                        + " about 2 seconds");
    }

    private HandOverDecision inCommits(Progress progress, Situation situation, Order proceed) {
        final long now = progress.seenNanos();
        final long since = progress.sinceNanos();
        final long flushed = situation.stopping() ? since : Math.max(since, progress.flushedNanos());
        final boolean late = now > Math.min(flushed + COMMITS_NANOS, since + SLOW_COMMITS_NANOS)
                && progress.interruptedNanos() != 0
                && now > progress.interruptedNanos() + INTERRUPT_NANOS;
        if (!late) {
            return with(new Order(proceed.last(), progress.ageNanos() >= INTERRUPT_NANOS ? since : 0, 0), "");
        }
        final String reason = progress.state() == State.UNCONFIRMED
                ? "the standbys have not confirmed the latest WAL in time"
                : "commits have not ended in time; the disk of this server is slow, or a process is stopped";
        return situation.stopping()
                ? abandon(progress, proceed, "ending sessions that are still committing: " + reason)
                : postponed(now, reason);
    }

    private HandOverDecision with(Order next, String text) {
        return new HandOverDecision(next, begunNanos, resumes, heldUntilNanos, text);
    }

    private HandOverDecision abandon(Progress progress, Order proceed, String text) {
        return with(new Order(proceed.last(), 0, progress.sinceNanos()), text);
    }

    /** @param reason empty if the server has logged it */
    private static HandOverDecision postponed(long now, String reason) {
        return new HandOverDecision(
                Order.NONE, 0, 0, now + POSTPONE_NANOS, reason.isEmpty() ? "" : "postponing the switchover: " + reason);
    }
}
