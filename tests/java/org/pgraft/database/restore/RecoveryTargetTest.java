package org.pgraft.database.restore;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.database.cutover.work.Refusal;
import org.pgraft.database.datadir.History;
import org.pgraft.database.health.Obstacle;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.shared.postgres.WalEnd;

/** A new cluster restores the backups of another one, in which a recovery has left timeline 2 for timeline 22. */
final class RecoveryTargetTest {
    private static final String FIRST = "1\t0/10\tno recovery target specified\n";

    private final Map<Long, String> archive = new HashMap<>();
    private final List<BaseBackup> backups = new ArrayList<>();

    /** Only the choice of a backup is tested. */
    private record Listed(Facts facts, Map<Long, String> archive) implements BaseBackup {
        @Override
        public Optional<String> history(long timeline) {
            return Optional.ofNullable(archive.get(timeline));
        }

        @Override
        public void checkWal(History history, long segmentBytes) {
            throw new AssertionError();
        }

        @Override
        public void copyTo(RestoreServer recovery, Locations locations) {
            throw new AssertionError();
        }

        @Override
        public String restoreCommand(Path folder) {
            throw new AssertionError();
        }
    }

    @BeforeEach
    void recover() {
        archive.put(2L, FIRST);
        for (long skipped = 3; skipped < 22; skipped++) {
            archive.put(skipped, FIRST + "2\t0/200\tnot used by this server\n");
        }
        promote(22, 2, 0x200);
        backUp("monday", "15", 2, 0x100);
    }

    private void promote(long timeline, long parent, long position) {
        archive.put(timeline, archive.get(parent) + parent + "\t" + WalEnd.lsn(position) + "\tno recovery target\n");
    }

    private void backUp(String name, String release, long timeline, long position) {
        final Instant time = Instant.ofEpochSecond(backups.size());
        backups.add(
                0, new Listed(new BaseBackup.Facts(name, release, 9, new WalEnd(timeline, position), time), archive));
    }

    private String restore(Map<String, String> options) throws Exception {
        final RecoveryTarget target = new RecoveryTarget(options);
        final RecoveryTarget.Route route = target.route(
                backups.stream()
                        .filter(backup -> backup.facts().release().equals("15"))
                        .toList(),
                FailoverState.INITIAL);
        return route.backup().facts().name() + " to " + route.timeline()
                + target.passedOver(backups, route)
                        .map(Obstacle::cause)
                        .map(cause -> "; " + cause)
                        .orElse("");
    }

    /** The results of the options in the hint of the refusal, in their order. */
    private List<String> followHint() throws Exception {
        final String hint = assertThrows(Refusal.class, () -> restore(Map.of())).hint();
        final List<String> results = new ArrayList<>();
        for (MatchResult option :
                Pattern.compile("--timeline=(\\d+)").matcher(hint).results().toList()) {
            results.add(restore(Map.of("timeline", option.group(1))));
        }
        return results;
    }

    @Test
    void when_the_old_site_has_taken_a_later_timeline_then_the_newest_backup_is_not_passed_over() throws Exception {
        backUp("tuesday", "15", 22, 0x300);
        promote(23, 22, 0x400);
        promote(24, 2, 0x280);

        assertEquals(
                List.of(
                        "tuesday to 23",
                        "monday to 24; the newer backup \"tuesday\" is not used, because it does not lead to timeline"
                                + " 24"),
                followHint());

        final RecoveryTarget other = new RecoveryTarget(Map.of("timeline", "24"));
        assertEquals(
                "To restore it, add --timeline=23.",
                other.passedOver(backups, other.route(backups, FailoverState.INITIAL))
                        .orElseThrow()
                        .hint());
    }

    @Test
    void when_the_backup_leads_to_both_branches_then_the_operator_chooses() throws Exception {
        promote(23, 2, 0x280);

        assertEquals(List.of("monday to 22", "monday to 23"), followHint());
    }

    @Test
    void when_the_old_site_has_taken_the_newest_backup_then_its_branch_is_not_chosen_silently() throws Exception {
        promote(23, 2, 0x280);
        backUp("tuesday", "15", 23, 0x300);

        assertTrue(followHint().get(0).startsWith("monday to 22; the newer backup"));
    }

    @Test
    void when_the_recovered_cluster_has_the_latest_timeline_then_it_is_restored() throws Exception {
        promote(3, 2, 0x280);
        assertEquals("monday to 22", restore(Map.of()));

        promote(23, 3, 0x290);
        promote(24, 22, 0x400);
        assertEquals("monday to 24", restore(Map.of()));
    }

    @Test
    void when_the_newest_backup_is_of_another_release_then_the_restore_says_so() throws Exception {
        backUp("tuesday", "17", 2, 0x300);

        assertEquals(
                "monday to 22; the newer backup \"tuesday\" is not used, because it is of PostgreSQL 17",
                restore(Map.of()));
    }
}
