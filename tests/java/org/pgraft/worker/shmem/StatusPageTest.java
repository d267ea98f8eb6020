package org.pgraft.worker.shmem;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.pgraft.node.runtime.EngineStatus;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.worker.shmem.Headers.PgraftMetricsState;
import org.pgraft.worker.shmem.Headers.PgraftWorkerState;

/** The contents of the status page, at the offsets of {@code native/shmem/shared.h}. */
final class StatusPageTest {
    private final SharedArea area = new SharedArea();
    private final StatusPage page = new StatusPage(area.shared(), area.layout());

    @Test
    void when_the_server_accepted_connections_then_that_is_valid_for_a_moment_only() {
        final long seen = 50_000_000_000L;
        assertFalse(page.acceptsConnections(seen), "not checked yet");
        area.memory.putLong(area.layout().status() + area.c.offset("PgraftStatus.accepting_ns"), seen);
        assertTrue(page.acceptsConnections(seen + 1_000_000_000L));
        assertFalse(page.acceptsConnections(seen + 10_000_000_000L), "the worker's main thread hangs");
    }

    @Test
    void when_the_status_is_written_then_each_value_is_at_its_offset() {
        page.engine(status("paris", List.of(), 99));

        Map.ofEntries(
                        Map.entry("node_id", 2L),
                        Map.entry("role", 3L),
                        Map.entry("term", 103L),
                        Map.entry("leader_id", 104L),
                        Map.entry("first_log_index", 105L),
                        Map.entry("last_log_index", 106L),
                        Map.entry("last_log_term", 107L),
                        Map.entry("commit_index", 108L),
                        Map.entry("applied_index", 109L),
                        Map.entry("applied_term", 110L),
                        Map.entry("snapshot_index", 111L),
                        Map.entry("snapshot_term", 112L),
                        Map.entry("snapshot_time_ms", 113L),
                        Map.entry("revision", 115L),
                        Map.entry("compacted_revision", 116L),
                        Map.entry("keys", 117L),
                        Map.entry("key_bytes", 118L),
                        Map.entry("store_size_bytes", 119L),
                        Map.entry("quota_bytes", 120L),
                        Map.entry("used_bytes", 126L),
                        Map.entry("elections", 121L),
                        Map.entry("requests_ok", 122L),
                        Map.entry("requests_failed", 123L),
                        Map.entry("requests_unknown", 124L),
                        Map.entry("lease_rounds", 125L),
                        Map.entry("members_count", 0L),
                        Map.entry("members_asof_ns", 99L))
                .forEach((field, figure) -> assertEquals(figure, area.status(field), field));
        assertEquals("paris", area.statusText("cluster_id"));
    }

    @Test
    void when_no_store_is_open_then_the_revision_is_unknown() {
        page.engine(status("paris", List.of(), 99, EngineStatus.StoreStatus.CLOSED));

        // The generation of the store may be published shortly before its other values.
        assertEquals(-1, area.status("revision"));
    }

    @Test
    void when_the_status_is_written_then_values_of_other_writers_stay() {
        final List<String> others = List.of(
                "worker_epoch",
                "heartbeat_ns",
                "worker_pid",
                "lease_term",
                "lease_expiry_ns",
                "store_generation",
                "accepting_ns");
        final int status = area.layout().status();
        others.forEach(field -> area.memory.putLong(status + area.c.offset("PgraftStatus." + field), 77));

        page.engine(status("paris", List.of(member(1, "n1", true)), 99));
        page.state(PgraftWorkerState.RUNNING, "");
        page.metrics(PgraftMetricsState.SERVING, "");
        page.heap(1, 2);

        others.forEach(field -> assertEquals(77, area.status(field), field));
    }

    @Test
    void when_the_page_has_changed_then_its_sequence_number_is_even_and_higher() {
        page.state(PgraftWorkerState.RUNNING, "");
        assertEquals(2, area.status("sequence"));
        page.engine(status("paris", List.of(member(1, "n1", true)), 99));
        assertEquals(4, area.status("sequence"));
        page.metrics(PgraftMetricsState.FAILED, "the port is in use");
        assertEquals(6, area.status("sequence"));
    }

    @Test
    void when_the_page_is_being_written_then_its_sequence_number_is_odd() {
        final List<MemberStatus> broken = new ArrayList<>();
        broken.add(null);

        assertThrows(NullPointerException.class, () -> page.engine(status("paris", broken, 99)));
        assertEquals(1, area.status("sequence"), "readers could use a partial page");
    }

    @ParameterizedTest
    @EnumSource(PgraftWorkerState.class)
    void when_the_workers_state_is_written_then_the_server_knows_its_number(PgraftWorkerState state) {
        page.state(state, "because");

        assertEquals(state.ordinal(), area.status("worker_state"));
        assertEquals("because", area.statusText("message"));
    }

    @Test
    void when_the_metrics_page_fails_then_the_reason_is_shown() {
        page.metrics(PgraftMetricsState.FAILED, "the port is in use");

        assertEquals(2, area.status("metrics_state"));
        assertEquals("the port is in use", area.statusText("metrics_message"));
    }

    @Test
    void when_the_heap_usage_is_written_then_each_value_is_at_its_offset() {
        page.heap(31, 32);

        assertEquals(31, area.status("jvm_heap_used"));
        assertEquals(32, area.status("jvm_heap_max"));
    }

    @Test
    void when_members_are_written_then_each_value_is_at_its_offset() {
        page.engine(status("paris", List.of(member(8, "n8", true), member(9, "n9", null)), 99));

        assertEquals(2, area.status("members_count"));
        assertEquals(9, memberInt(1, "node_id"));
        assertEquals(7009, memberInt(1, "port"));
        assertEquals(1, memberInt(1, "voter"));
        assertEquals(201, memberLong(1, "match_index"));
        assertEquals(202, memberLong(1, "next_index"));
        assertEquals(203, memberLong(1, "age_ms"));
        assertEquals(204, memberLong(1, "applied_index"));
        assertEquals(205, memberLong(1, "store_size"));
        assertEquals(206, memberLong(1, "term"));
        assertEquals(207, memberLong(1, "uptime_ms"));
        assertEquals(EngineStatus.Health.LAGGING.ordinal(), memberLong(1, "health"));
        assertEquals("host9", area.text(area.member(1, "host")));
        assertEquals("n9", area.text(area.member(1, "name")));
        assertEquals("n8", area.text(area.member(0, "name")));
    }

    @Test
    void when_a_member_is_reachable_or_not_or_unknown_then_the_page_distinguishes_all_three() {
        page.engine(status("paris", List.of(member(1, "a", true), member(2, "b", false), member(3, "c", null)), 99));

        assertEquals(1, memberInt(0, "reachable"));
        assertEquals(0, memberInt(1, "reachable"));
        assertEquals(-1, memberInt(2, "reachable"));
    }

    @Test
    void when_there_are_too_many_members_then_the_last_ones_are_omitted() {
        final int places = (int) area.c.constant("PGRAFT_MEMBERS_MAX");
        final List<MemberStatus> many = new ArrayList<>();
        for (int node = 1; node <= places + 1; node++) {
            many.add(member(node, "n" + node, true));
        }
        page.engine(status("paris", many, 99));

        assertEquals(places, area.status("members_count"));
        assertEquals(places, memberInt(places - 1, "node_id"));
        assertEquals(0, memberInt(places, "node_id"));
    }

    @Test
    void when_a_text_just_fits_then_it_is_complete_and_ends_with_nul() {
        page.state(PgraftWorkerState.ERROR, "x".repeat(1023));

        assertEquals("x".repeat(1023), area.statusText("message"));
    }

    @Test
    void when_a_text_is_too_long_then_it_is_cut_at_a_character_boundary() {
        page.engine(status("cluster", List.of(), 99));
        for (String character : List.of("x", "é", "€", "😀")) {
            for (int shift = 0; shift < 4; shift++) {
                page.state(PgraftWorkerState.ERROR, "a".repeat(shift) + character.repeat(1100));

                final String shown = area.statusText("message");
                assertEquals("", shown.substring(shift).replace(character, ""), "half of a " + character);
                final int bytes = shown.getBytes(StandardCharsets.UTF_8).length;
                assertTrue(bytes <= 1023 && bytes > 1019, bytes + " bytes of " + character);
                assertEquals("cluster", area.statusText("cluster_id"), "wrote past the end of the message");
            }
        }
    }

    @Test
    void when_a_shorter_text_follows_then_the_longer_one_is_fully_replaced() {
        page.state(PgraftWorkerState.ERROR, "a long message");
        page.state(PgraftWorkerState.RUNNING, "");

        assertEquals("", area.statusText("message"));
    }

    @Test
    void when_host_and_name_are_too_long_then_the_next_member_is_unchanged() {
        final MemberStatus endless = new MemberStatus(
                1, "é".repeat(40), "h".repeat(300), 1, true, true, 0, 0, 0, 0, 0, 0, 0, EngineStatus.Health.UNKNOWN);
        page.engine(status("paris", List.of(endless, member(2, "n2", true)), 99));
        page.engine(status("paris", List.of(endless), 99));

        assertEquals("h".repeat(255), area.text(area.member(0, "host")));
        assertEquals("é".repeat(31), area.text(area.member(0, "name")));
        assertEquals(2, memberInt(1, "node_id"));
    }

    private int memberInt(int number, String field) {
        return area.memory.getInt(area.member(number, field));
    }

    private long memberLong(int number, String field) {
        return area.memory.getLong(area.member(number, field));
    }

    private static MemberStatus member(int node, String name, Boolean reachable) {
        return new MemberStatus(
                node,
                name,
                "host" + node,
                7000 + node,
                true,
                reachable,
                201,
                202,
                203,
                204,
                205,
                206,
                207,
                EngineStatus.Health.LAGGING);
    }

    private static EngineStatus status(String cluster, List<MemberStatus> members, long asOf) {
        return status(
                cluster,
                members,
                asOf,
                new EngineStatus.StoreStatus(114, 115, 116, 117, 118, 119, 120, 126, "1.0", Map.of()));
    }

    private static EngineStatus status(
            String cluster, List<MemberStatus> members, long asOf, EngineStatus.StoreStatus store) {
        return new EngineStatus(
                EngineStatus.Phase.RUNNING,
                2,
                cluster,
                EngineStatus.Role.LEADER,
                103,
                104,
                105,
                106,
                107,
                108,
                109,
                110,
                new EngineStatus.SnapshotStatus(111, 112, 113),
                store,
                new EngineStatus.Counters(121, 122, 123, 124, 125),
                members,
                asOf);
    }
}
