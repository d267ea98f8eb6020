package org.pgraft.consensus.membership;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.consensus.group.Member;
import org.pgraft.consensus.membership.DeclaredMembers.Kind;
import org.pgraft.consensus.membership.DeclaredMembers.Step;
import org.pgraft.node.runtime.EngineStatus.Health;
import org.pgraft.node.runtime.EngineStatus.MemberStatus;
import org.pgraft.shared.os.ConfigException;

final class DeclaredMembersTest {
    private static final String THREE = "# orders\n1=db1:7001\n\n 2=db2:7001\r\n3=db3:7001";
    private static final Health UP = Health.HEALTHY;
    private static final int AT_OTHER_SITE = 4;

    private static List<Step> steps(String list, Health... members) throws ConfigException {
        final List<MemberStatus> all = IntStream.rangeClosed(1, members.length)
                .mapToObj(id ->
                        new MemberStatus(id, "", "db" + id, 7001, true, true, 0, 0, 0, 0, 0, 0, 0, members[id - 1]))
                .toList();
        return DeclaredMembers.parse(list).steps(all, node -> node == AT_OTHER_SITE);
    }

    private static Step step(Kind kind, int node) {
        return new Step(kind, new Member(node, "db" + node + ":7001"));
    }

    @Test
    void when_a_listed_member_is_down_or_slow_then_it_is_only_checked() throws Exception {
        assertEquals(List.of(step(Kind.CHECK, 2)), steps(THREE, Health.LAGGING, Health.UNREACHABLE, Health.UNKNOWN));
        assertEquals(List.of(step(Kind.CHECK, 3)), steps(THREE, UP, UP, Health.REINSTALLED));
    }

    @Test
    void when_a_listed_server_is_no_member_then_it_is_added() throws Exception {
        assertEquals(List.of(step(Kind.ADD, 3)), steps(THREE, UP, UP));
    }

    @Test
    void when_a_member_is_not_listed_then_it_is_removed_only_after_it_has_stopped() throws Exception {
        assertEquals(List.of(), steps(THREE, UP, UP, UP, UP, Health.UNKNOWN));
        assertEquals(List.of(step(Kind.REMOVE, 5)), steps(THREE, UP, UP, UP, UP, Health.UNREACHABLE));
    }

    @Test
    void when_a_member_of_a_site_that_may_take_over_is_silent_then_it_stays() throws Exception {
        assertEquals(List.of(step(Kind.KEEP, 4)), steps(THREE, UP, UP, UP, Health.UNREACHABLE));
        assertEquals(List.of(step(Kind.REMOVE, 4)), steps(THREE, UP, UP, UP, Health.REINSTALLED));
    }

    @Test
    void when_the_list_has_another_address_for_a_member_then_nothing_steps() {
        assertThrows(ConfigException.class, () -> steps("1=other:7001", UP, UP, Health.UNREACHABLE));
    }

    @Test
    void when_the_list_contradicts_a_member_then_the_error_has_its_name() {
        final List<MemberStatus> members =
                List.of(new MemberStatus(1, "n1", "db1", 7001, true, true, 0, 0, 0, 0, 0, 0, 0, UP));
        final ConfigException error = assertThrows(
                ConfigException.class,
                () -> DeclaredMembers.parse("1=other:7001").steps(members, node -> false));
        assertEquals("pgraft.members_file has another address for n1 than the cluster", error.getMessage());
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "# none",
                "db1:7001",
                "0=db1:7001",
                "1=db1",
                "1=db1:70000",
                "1=a:1\n1=b:1",
                "1=a:1\n2=a:1",
                "9999999999=a:1"
            })
    void when_the_list_is_invalid_then_it_is_refused(String list) {
        assertThrows(ConfigException.class, () -> DeclaredMembers.parse(list));
    }
}
