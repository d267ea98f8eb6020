package org.pgraft.pooler;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.pooler.ServerView.State;

/** The agent follows the members, its site and the generations of the cluster. */
final class KnownClusterTest extends RoutesFixture {
    private static final Address D = new Address("d", 5432);
    private static final ServerView PRIMARY = new ServerView(State.PRIMARY, 2, 100);
    private static final ServerView STANDBY = new ServerView(State.STANDBY, 2, 100);
    private static final ServerView DOWN = ServerView.withoutAnswer(State.UNREACHABLE);

    private Optional<List<Address>> reads() {
        return routes.forReads(List.of(), routes.forWrites(List.of()));
    }

    @Test
    void when_only_a_standby_is_given_then_the_agent_finds_the_primary() {
        start("", Map.of(), B);
        see(B, STANDBY, 0);
        assertEquals(Set.of(A, B, C), routes.contacts());
        see(A, PRIMARY, 0);
        assertEquals(to(A), routes.forWrites(List.of()));
    }

    @Test
    void when_members_are_replaced_or_move_then_only_the_primary_removes_addresses() {
        start("", Map.of(), A);
        seeHealthyCluster();
        members = "1=a:5432 2= 4=d:5432";
        see(A, PRIMARY, 1);
        assertEquals(Set.of(A, B, D), routes.contacts());

        members = "1=a:5432 3=c:5432";
        see(B, STANDBY, 1);
        assertEquals(Set.of(A, B, D), routes.contacts());

        members = "1=a:5432 2=b-moved:5432 4=d:5432";
        see(A, PRIMARY, 1);
        assertEquals(Set.of(A, new Address("b-moved", 5432), D), routes.contacts());
    }

    @Test
    void when_a_given_server_is_removed_then_it_remains_a_contact_without_reads() {
        seeHealthyCluster();
        members = "1=a:5432 2=b:5432";
        see(A, PRIMARY, 1);
        assertEquals(Set.of(A, B, C), routes.contacts());
        assertEquals(to(B), reads());
    }

    @Test
    void when_a_server_has_two_addresses_then_the_given_one_is_used_while_it_works() {
        final Address outside = new Address("b-outside", 5432);
        start("", Map.of(), outside, A);
        seeHealthyCluster();
        see(outside, STANDBY, 0);
        assertEquals(Set.of(outside, A, C), routes.contacts());
        assertEquals(to(outside), reads());
        assertEquals(State.STANDBY, routes.state(B));

        see(outside, DOWN, 1);
        see(B, STANDBY, 1);
        assertEquals(to(B), reads());
    }

    @Test
    void when_the_agent_restarts_then_it_knows_the_members_until_the_next_setup(@TempDir Path directory)
            throws IOException {
        final Path file = directory.resolve("cluster");
        members = "1=a:5432 2=[::1]:5433";
        start("", Map.of(), A);
        see(A, PRIMARY, 0);
        new ClusterFile(file, "first").write(cluster.saved());

        start("", new ClusterFile(file, "first").read(), A);
        assertEquals(Set.of(A, new Address("::1", 5433)), routes.contacts());
        start("", new ClusterFile(file, "second").read(), A);
        assertEquals(Set.of(A), routes.contacts());
    }

    @Test
    void when_a_server_of_another_cluster_answers_then_it_changes_nothing() {
        seeHealthyCluster();
        name = "other";
        generation = 7;
        members = "4=d:5432";
        see(C, new ServerView(State.PRIMARY, 9, 100), 1);
        assertEquals(Set.of(A, B, C), routes.contacts());
        assertEquals(to(A), routes.forWrites(List.of(A)));
    }

    @Test
    void when_an_address_has_special_characters_then_it_is_unknown() {
        assertEquals(Map.of(1, Optional.empty()), ReportedMembers.parse("1=a/x?ssl=false:5432"));
    }

    @Test
    void when_a_server_does_not_know_its_generation_then_it_is_ignored() {
        seeHealthyCluster();
        routes.see(C, new ServerView(State.STANDBY, 9, 100), Optional.empty(), 1);
        assertEquals(to(A), routes.forWrites(List.of(A)));
        assertEquals(to(B), reads());
    }

    @Test
    void when_the_cluster_was_recovered_then_the_old_primary_is_never_used_again() {
        seeHealthyCluster();
        generation = 7;
        see(C, new ServerView(State.UNAVAILABLE, 2, 100), 1);
        assertEquals(to(), routes.forWrites(List.of(A)));
        assertEquals(to(), reads());

        see(C, new ServerView(State.PRIMARY, 22, 100), 1);
        generation = 0;
        see(A, new ServerView(State.PRIMARY, 30, 200), 2);
        see(B, new ServerView(State.STANDBY, 30, 200), 2);
        assertEquals(to(C), routes.forWrites(List.of(A)));
        assertEquals(to(C), reads());

        start("", cluster.saved(), A, B, C);
        assertEquals(to(), routes.forWrites(List.of(A)));
        see(A, ServerView.withoutAnswer(State.DENIED), 3);
        assertEquals(to(), routes.forWrites(List.of(A)));
        see(A, PRIMARY, 3);
        assertEquals(to(), routes.forWrites(List.of(A)));
        assertTrue(cluster.objection(new ReportedMembers(name, 0, 1, "main", Map.of(), Set.of()))
                .orElseThrow()
                .contains("pooler setup"));

        generation = 7;
        see(A, new ServerView(State.PRIMARY, 23, 300), 4);
        assertEquals(to(A), routes.forWrites(List.of(A)));
    }

    @Test
    void when_a_removed_server_reports_a_recovery_then_it_changes_nothing_also_after_a_restart() {
        members = "1=a:5432 2=b:5432 3:removed";
        seeHealthyCluster();
        final Map<String, String> saved = cluster.saved();
        generation = 7;
        members = "1= 2= 3=c:5432";
        see(C, new ServerView(State.PRIMARY, 22, 100), 1);
        assertEquals(to(A), routes.forWrites(List.of(A)));

        start("", saved, A, B, C);
        see(C, new ServerView(State.PRIMARY, 22, 100), 2);
        generation = 0;
        see(A, PRIMARY, 2);
        assertEquals(to(A), routes.forWrites(List.of(A)));
    }

    @Test
    void when_the_agent_was_down_during_a_removal_then_the_recovery_of_that_server_gets_no_writes() {
        seeHealthyCluster();
        start("", cluster.saved(), A, B, C);

        seeRecoveryOf(C);
        assertEquals(UNCHANGED, routes.forWrites(List.of(A)));
        seeProductionWithout(3, A, PRIMARY);
        assertEquals(to(A), routes.forWrites(List.of(A)));
        seeRecoveryOf(C);
        assertEquals(to(A), routes.forWrites(List.of(A)));
    }

    @Test
    void when_the_agent_has_followed_a_recovery_then_only_a_primary_that_has_removed_its_source_brings_it_back() {
        seeHealthyCluster();
        seeRecoveryOf(C);
        start("", cluster.saved(), A, B, C);
        seeRecoveryOf(C);

        seeProductionWithout(3, B, new ServerView(State.STANDBY, 2, 100));
        seeProductionWithout(2, A, PRIMARY);
        assertEquals(to(C), routes.forWrites(List.of(C)));

        seeProductionWithout(3, A, PRIMARY);
        assertEquals(to(A), routes.forWrites(List.of(C)));

        // A server that was not removed still counts.
        seeRecoveryOf(B);
        seeProductionWithout(3, A, PRIMARY);
        assertEquals(to(B), routes.forWrites(List.of(A)));
    }

    private void seeRecoveryOf(Address server) {
        generation = 7;
        members = "1= 2=b:5432 3=c:5432";
        see(server, new ServerView(State.PRIMARY, 22, 100), 1);
    }

    private void seeProductionWithout(int removed, Address server, ServerView view) {
        generation = 0;
        members = "1=a:5432 2=b:5432 3=c:5432".replaceFirst(removed + "=\\S+", removed + ":removed");
        see(server, view, 1);
    }

    @Test
    void when_the_id_of_a_removed_server_is_used_again_then_the_new_member_can_be_the_primary() {
        members = "1=a:5432 2=b:5432 3:removed";
        seeHealthyCluster();
        start("", cluster.saved(), A, B, C);

        members = "1=a:5432 2=b:5432 3=c:5432";
        see(C, new ServerView(State.PRIMARY, 3, 200), 1);

        assertEquals(to(C), routes.forWrites(List.of()));
    }

    @Test
    void when_an_unknown_server_reports_a_recovery_then_the_removals_of_the_old_generation_end() {
        start("", Map.of(), A, C, D);
        members = "1=a:5432 3:removed";
        see(A, PRIMARY, 0);
        generation = 7;
        members = "1= 3=c:5432 4=d:5432";
        see(D, new ServerView(State.STANDBY, 22, 100), 1);
        see(C, new ServerView(State.PRIMARY, 22, 100), 1);
        assertEquals(to(C), routes.forWrites(List.of(A)));
    }

    @Test
    void when_there_are_sites_then_reads_leave_the_own_one_only_if_it_has_no_server() {
        hasSites = true;
        seeHealthyCluster();
        assertEquals(to(B), reads());
        see(B, DOWN, 1);
        assertEquals(to(A), reads());
        see(A, new ServerView(State.CLOSING, 2, 100), 1);
        assertEquals(to(C), reads());

        start("far", Map.of(), A);
        seeHealthyCluster();
        assertEquals(to(C), reads());
        see(C, DOWN, 1);
        assertEquals(to(B), reads());
    }

    @Test
    void when_no_site_is_given_then_the_first_address_decides_once() {
        hasSites = true;
        start("", Map.of(), C, A);
        seeHealthyCluster();
        assertEquals(to(C), reads());

        start("", cluster.saved(), C, A);
        see(C, DOWN, 0);
        seeHealthyCluster();
        assertEquals(to(C), reads());

        start("", Map.of(), C, A);
        see(C, DOWN, 0);
        seeHealthyCluster();
        assertEquals(to(B), reads());
    }
}
