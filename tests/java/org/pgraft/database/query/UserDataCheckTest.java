package org.pgraft.database.query;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.pgraft.database.query.QueryRunner.Result;

final class UserDataCheckTest {
    private final ScriptedRunner server = new ScriptedRunner();
    private final UserDataCheck check = new UserDataCheck(server);
    private Optional<Boolean> found = Optional.empty();

    private Optional<Boolean> afterSeconds(int seconds, Result ofShop) {
        server.results.put("template1", new Result("\t16384\tshop\n", "", false));
        server.results.put("shop", ofShop);
        server.run(seconds, now -> found = found.or(() -> check.tick(now)));
        return found;
    }

    @Test
    void when_all_databases_are_empty_then_there_is_no_user_data() {
        assertEquals(Optional.of(false), afterSeconds(1, new Result("\t\t\n", "", false)));
        assertEquals(List.of("template1", "shop"), server.visited);
    }

    @Test
    void when_a_later_database_has_a_table_then_there_is_user_data() {
        assertEquals(Optional.of(true), afterSeconds(1, new Result("a relation\t\t\n", "", false)));
    }

    @Test
    void when_a_database_stays_locked_then_it_counts_as_user_data() {
        assertEquals(Optional.of(true), afterSeconds(20, new Result("", "lock timeout", true)));
    }

    @Test
    void when_the_machine_is_too_busy_then_the_result_is_unknown_until_the_check_succeeds() {
        assertEquals(Optional.empty(), afterSeconds(600, new Result("", "the check has taken too long", false)));
        assertEquals(Optional.of(false), afterSeconds(8, new Result("\t\t\n", "", false)));
    }

    @Test
    void when_a_query_fails_for_a_while_then_it_is_repeated() {
        assertEquals(Optional.empty(), afterSeconds(8, new Result("", "lock timeout", true)));
        assertEquals(Optional.of(false), afterSeconds(8, new Result("\t\t\n", "", false)));
    }
}
