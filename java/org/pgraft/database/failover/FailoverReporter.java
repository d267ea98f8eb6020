package org.pgraft.database.failover;

import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.database.rules.RollingRestart;
import org.pgraft.node.runtime.EventKind;
import org.pgraft.node.runtime.EventSink;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports changes of the primary and its quorum as events, and changes of the primary in the server log.
 *
 * <p>Not thread-safe; the thread of {@link FailoverService}.
 */
final class FailoverReporter {
    private static final Logger LOG = LoggerFactory.getLogger(FailoverReporter.class);

    private final EventSink events;
    private final IntFunction<String> names;
    private boolean copied;

    /** @param names the names of the nodes */
    FailoverReporter(EventSink events, IntFunction<String> names) {
        this.events = events;
        this.names = names;
    }

    /** Reports what has changed in the replicated state. */
    void changed(FailoverState before, FailoverState now) {
        final String last = names.apply(now.lastPrimary());
        if (now.electing().isPresent()) {
            if (now.epoch() != before.epoch()) {
                final Reason reason = now.electing().get();
                final boolean unfinished =
                        reason == Reason.RESTARTED && !now.unserved().isEmpty();
                final String found = last + " " + (unfinished ? "has not completed its promotion" : describe(reason));
                events.report(EventKind.PRIMARY_LOST, found);
                log(unfinished ? Reason.LOST : reason, "primary " + found + ", electing a primary");
            }
        } else if (now.epoch() != 0
                && (now.epoch() != before.epoch() || before.electing().isPresent())) {
            events.report(EventKind.PRIMARY_ELECTED, last + " in epoch " + now.epoch());
            log(now.promotions().getLast().reason(), last + " was elected as the primary of epoch " + now.epoch());
        }
        now.promotions().stream()
                .filter(promotion -> promotion.lostCommits() > 0)
                .filter(promotion -> before.promotions().stream()
                        .anyMatch(known -> known.epoch() == promotion.epoch() && known.lostCommits() < 0))
                .forEach(promotion -> reportLoss(promotion, "has lost " + promotion.lostCommits() + " commits"));
        now.promotions().stream()
                .filter(promotion -> promotion.reason() == Reason.OUTDATED)
                .filter(promotion -> before.promotions().stream()
                        .noneMatch(known -> known.epoch() == promotion.epoch() && known.reason() == Reason.OUTDATED))
                .forEach(promotion -> reportLoss(promotion, "may have lost commits, because a server had old files"));
        if (now.orders().paused() != before.orders().paused()) {
            events.report(
                    now.orders().paused() ? EventKind.FAILOVER_PAUSED : EventKind.FAILOVER_RESUMED,
                    now.orders().paused() ? "no other server takes over" : "another server can take over");
        }
        reportRestart(before.orders().restart(), now.orders().restart());
        reportCutover(before.orders().cutover(), now.orders().cutover());
        // During a change, several quorums are recorded.
        if (now.quorums().size() == 1 && !now.quorums().equals(before.quorums())) {
            events.report(
                    EventKind.QUORUM_CHANGED, describe(now.quorums().iterator().next()));
        }
        final int successor = before.orders().successor();
        if (successor != 0 && now.orders().successor() == 0 && now.promotions().equals(before.promotions())) {
            LOG.warn("the order to make {} the primary was canceled", names.apply(successor));
        }
    }

    private void reportRestart(RollingRestart before, RollingRestart now) {
        if (now.failed() != 0 && (now.id() != before.id() || before.failed() == 0)) {
            events.report(EventKind.ROLLING_RESTART, "stopped at " + names.apply(now.failed()));
            LOG.warn("the rolling restart has stopped at {}", names.apply(now.failed()));
        } else if (now.isActive() != before.isActive()) {
            events.report(EventKind.ROLLING_RESTART, now.isActive() ? "begun" : "ended");
        }
    }

    private void reportCutover(Cutover before, Cutover now) {
        if (now.id() != before.id() || now.phase() != before.phase()) {
            final String step = now.kind().word() + ": " + now.phase().word();
            events.report(EventKind.CUTOVER, step);
            LOG.info("{}", step);
        }
    }

    private void reportLoss(Promotion promotion, String result) {
        final String loss =
                "the election of " + names.apply(promotion.node()) + " in epoch " + promotion.epoch() + " " + result;
        events.report(EventKind.COMMITS_LOST, loss);
        LOG.warn("{}", loss);
    }

    /** With the default settings, the server log shows only unplanned changes. */
    private static void log(Reason reason, String message) {
        if (reason == Reason.LOST || reason == Reason.FORCED || reason == Reason.UNUSABLE) {
            LOG.warn("{}", message);
        } else {
            LOG.info("{}", message);
        }
    }

    private static String describe(Reason reason) {
        return switch (reason) {
            case CREATED -> "is new";
            case LOST -> "does not respond";
            case RESTARTED -> "has restarted";
            case SHUT_DOWN -> "was shut down";
            case SWITCHOVER -> "has handed over";
            case FORCED -> "is replaced by order of an operator";
            case UNUSABLE -> "cannot be used by clients";
            case UPGRADED -> "has stopped for a major upgrade";
            case RESTORED -> "has stopped for a restore";
            case OUTDATED -> "is replaced, although a server has old files";
        };
    }

    private String describe(CommitQuorum quorum) {
        final String servers =
                quorum.servers().stream().sorted().map(names::apply).collect(Collectors.joining(", "));
        return "each commit is on " + (quorum.copies() + 1) + " of " + servers;
    }

    /** Reports once that this server runs with a new copy of the primary. */
    void rebuilt(boolean now) {
        if (now && !copied) {
            events.report(EventKind.SERVER_REBUILT, "the data was replaced by a copy of the primary");
        }
        copied = now;
    }
}
