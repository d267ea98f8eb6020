package org.pgraft.database.restore;

import java.io.IOException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.database.datadir.History;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.lostmajority.NewGeneration;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Promotion;
import org.pgraft.shared.postgres.WalEnd;

/**
 * The point at which a recovery ends, and the way to it. Immutable.
 *
 * @param options those of the restore. Without {@code time}, {@code lsn} or {@code name}, the target is the end of the
 *     archive
 */
record RecoveryTarget(Map<String, String> options) {
    private static final List<String> KINDS = List.of("time", "lsn", "name");
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern(
                    "uuuu-MM-dd HH:mm:ss.SSSSSSx", Locale.ROOT)
            .withZone(ZoneOffset.UTC);

    /**
     * A backup, and the timeline that its recovery follows.
     *
     * @param guessed whether neither the operator nor the history of the cluster has named the timeline
     */
    record Route(BaseBackup backup, History history, boolean guessed) {
        long timeline() {
            return history.timeline();
        }
    }

    private record Choice(long timeline, boolean guessed) {}

    void check() throws Refusal {
        if (KINDS.stream().filter(options::containsKey).count() > 1) {
            throw new Refusal("the restore has several targets", "Specify only one of time, lsn and name.");
        }
        time();
    }

    Optional<Instant> time() throws Refusal {
        try {
            return Optional.ofNullable(options.get("time"))
                    .map(text -> OffsetDateTime.parse(
                                    text.replaceFirst(" ", "T").replace(" UTC", "Z"))
                            .toInstant());
        } catch (DateTimeParseException e) {
            throw new Refusal(
                    "invalid time \"" + options.get("time") + "\"",
                    "Write it with its offset from UTC, such as 2026-12-20 12:00:00+00.");
        }
    }

    /** The settings of PostgreSQL; none for the end of the archive. */
    Map<String, String> settings() throws Refusal {
        final Map<String, String> settings = new HashMap<>();
        KINDS.stream()
                .filter(options::containsKey)
                .forEach(kind -> settings.put("recovery_target_" + kind, options.get(kind)));
        time().ifPresent(time -> settings.put("recovery_target_time", TIME.format(time)));
        return settings;
    }

    private List<BaseBackup> beforeTarget(List<BaseBackup> backups) throws Refusal {
        final Instant time = time().orElse(Instant.MAX);
        final long position = options.containsKey("lsn") ? WalEnd.parseLsn(options.get("lsn")) : Long.MAX_VALUE;
        return backups.stream()
                .filter(backup -> !backup.facts().time().isAfter(time)
                        && backup.facts().end().position() <= position)
                .toList();
    }

    /**
     * The newest backup before the target, unless the route uses it.
     *
     * @param all see {@link BaseBackup#all}
     */
    Optional<Obstacle> passedOver(List<BaseBackup> all, Route route) throws IOException, InterruptedException {
        final BaseBackup.Facts used = route.backup().facts();
        final BaseBackup latest = beforeTarget(all).get(0);
        final BaseBackup.Facts newest = latest.facts();
        final String cause = "the newer backup \"" + newest.name() + "\" is not used, because it ";
        if (newest.equals(used)) {
            return Optional.empty();
        }
        if (!newest.release().equals(used.release())) {
            return Optional.of(new Obstacle(
                    cause + "is of PostgreSQL " + newest.release(), "To restore it, use a cluster with its release."));
        }
        return Optional.of(
                newest.systemId() != used.systemId()
                        ? new Obstacle(cause + "belongs to another cluster", "To restore it, name it with --backup.")
                        : new Obstacle(
                                cause + "does not lead to timeline " + route.timeline(),
                                "To restore it, add --timeline=" + lastAfter(latest, newest.end(), route.history())
                                        + "."));
    }

    /** Chooses the first backup that leads to the target. Those of other clusters come last. */
    Route route(List<BaseBackup> backups, FailoverState state) throws IOException, InterruptedException {
        final Instant time = time().orElse(Instant.MAX);
        final List<BaseBackup> earlier = beforeTarget(backups).stream()
                .sorted(Comparator.comparing(backup -> backup.facts().systemId() != state.systemId()))
                .toList();
        if (earlier.isEmpty()) {
            throw Refusal.byOption(
                    "all base backups are later than the target",
                    "Choose a later target, or name an earlier backup with --backup.");
        }
        Choice choice = null;
        for (BaseBackup backup : earlier) {
            choice = choose(backup, state, time);
            final Optional<History> history = backup.timeline(choice.timeline());
            if (choice.guessed() && history.isPresent()) {
                requireOneBranch(backup, history.get());
            }
            if (history.isPresent() && history.get().contains(backup.facts().end())) {
                return new Route(backup, history.get(), choice.guessed());
            }
        }
        throw Refusal.byOption(
                "according to the archive, no base backup leads to timeline " + choice.timeline(),
                "Check restore_command. Or name another backup with --backup, or another timeline with --timeline.");
    }

    /**
     * The latest timeline in the archive can be an abandoned branch: a site that is cut off continues after a recovery,
     * and takes a later number. A restore to an earlier time looks the same, so only an operator can tell them apart.
     */
    private static void requireOneBranch(BaseBackup newest, History latest) throws IOException, InterruptedException {
        final WalEnd end = newest.facts().end();
        if (!latest.contains(end)) {
            throw Refusal.byOption(
                    "the newest backup \"" + newest.facts().name() + "\" does not lead to timeline " + latest.timeline()
                            + ", the latest in the archive",
                    "To restore this backup, add --timeline=" + lastAfter(newest, end, latest)
                            + ". If the database was restored to an earlier time since, add --timeline="
                            + latest.timeline() + " instead.");
        }
        // The backup can belong to the abandoned branch, too. The route then has no history file.
        final String text = newest.history(latest.timeline()).orElse("");
        final List<Long> ancestors = Stream.concat(
                        WalEnd.forks(text).stream().map(WalEnd::epoch), Stream.of(latest.timeline()))
                .toList();
        for (int i = ancestors.size() - 1; i > 0; i--) {
            final long first = ancestors.get(i - 1) + NewGeneration.TIMELINES_SKIPPED;
            for (long other = first; other < ancestors.get(i); other++) {
                if (used(newest, other).isPresent()) {
                    throw Refusal.byOption(
                            "the archive has two branches: timeline " + latest.timeline() + " does not continue"
                                    + " timeline " + other + ", which pgraft recover can have begun",
                            "To restore the recovered cluster, add --timeline="
                                    + lastAfter(newest, new WalEnd(other, 0), latest)
                                    + ". To restore the other branch, add --timeline=" + latest.timeline() + ".");
                }
            }
        }
    }

    /** The last timeline before the latest one that continues the WAL up to this end. */
    private static long lastAfter(BaseBackup backup, WalEnd end, History latest)
            throws IOException, InterruptedException {
        for (long timeline = latest.timeline() - 1; timeline > end.epoch(); timeline--) {
            if (used(backup, timeline).filter(history -> history.contains(end)).isPresent()) {
                return timeline;
            }
        }
        return end.epoch();
    }

    /** Empty unless the archive shows that a primary had this timeline. */
    private static Optional<History> used(BaseBackup backup, long timeline) throws IOException, InterruptedException {
        return backup.history(timeline)
                .map(text -> new History(timeline, text))
                .filter(history -> !history.text().isBlank() && !history.isPlaceholder());
    }

    /**
     * A failover continues the data, and only its timeline has the last WAL file of the previous one. So the right
     * timeline is the last one before the next restore.
     */
    private Choice choose(BaseBackup backup, FailoverState state, Instant time)
            throws IOException, InterruptedException {
        if (options.containsKey("timeline")) {
            return new Choice(Long.parseLong(options.get("timeline")), false);
        }
        final Predicate<Promotion> isLater =
                promotion -> Instant.ofEpochMilli(promotion.atMillis()).isAfter(time);
        // The restore itself has used the number before that of its primary.
        final long limit = state.promotions().stream()
                .filter(isLater)
                .filter(promotion -> promotion.reason() == Promotion.Reason.RESTORED)
                .mapToLong(promotion -> promotion.start().epoch())
                .findFirst()
                .orElse(Long.MAX_VALUE);
        final OptionalLong last = state.promotions().stream()
                .filter(Promotion::hasServed)
                .mapToLong(Promotion::epoch)
                .filter(epoch -> epoch < limit)
                .max();
        if (last.isPresent()
                && backup.facts().systemId() == state.systemId()
                && !isLater.test(state.promotions().get(0))) {
            return new Choice(last.getAsLong(), false);
        }

        long latest = backup.facts().end().epoch();
        for (long timeline = latest + 1; timeline < limit; timeline++) {
            final Optional<History> history =
                    backup.timeline(timeline).filter(found -> !found.text().isBlank());
            if (history.isEmpty()) {
                break;
            }
            latest = history.get().isPlaceholder() ? latest : timeline;
        }
        return new Choice(latest, true);
    }
}
