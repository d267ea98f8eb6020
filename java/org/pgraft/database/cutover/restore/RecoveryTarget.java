package org.pgraft.database.cutover.restore;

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
import org.pgraft.database.cutover.work.Refusal;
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
    record Route(Backup backup, History history, boolean guessed) {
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

    private Optional<Instant> time() throws Refusal {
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

    /** Chooses the first backup that leads to the target. Those of other clusters come last. */
    Route route(List<Backup> backups, FailoverState state) throws IOException, InterruptedException {
        final Instant time = time().orElse(Instant.MAX);
        final long position = options.containsKey("lsn") ? WalEnd.parseLsn(options.get("lsn")) : Long.MAX_VALUE;
        final List<Backup> earlier = backups.stream()
                .filter(backup -> !backup.facts().time().isAfter(time)
                        && backup.facts().end().position() <= position)
                .sorted(Comparator.comparing(backup -> backup.facts().systemId() != state.systemId()))
                .toList();
        if (earlier.isEmpty()) {
            throw Refusal.byOption(
                    "all base backups are later than the target",
                    "Choose a later target, or name an earlier backup with --backup.");
        }
        Choice choice = null;
        for (Backup backup : earlier) {
            choice = choose(backup, state, time);
            final Optional<History> history = History.of(backup, choice.timeline());
            if (history.isPresent() && history.get().contains(backup.facts().end())) {
                return new Route(backup, history.get(), choice.guessed());
            }
        }
        throw Refusal.byOption(
                "according to the archive, no base backup leads to timeline " + choice.timeline(),
                "Check restore_command. Or name another backup with --backup, or another timeline with --timeline.");
    }

    /**
     * A failover continues the data, and only its timeline has the last WAL file of the previous one. So the right
     * timeline is the last one before the next restore.
     */
    private Choice choose(Backup backup, FailoverState state, Instant time) throws IOException, InterruptedException {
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
                    History.of(backup, timeline).filter(found -> !found.text().isBlank());
            if (history.isEmpty()) {
                break;
            }
            latest = history.get().isPlaceholder() ? latest : timeline;
        }
        return new Choice(latest, true);
    }
}
