package org.pgraft.database.health.requirements;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.database.query.QueryRunner;
import org.pgraft.shared.postgres.Missing;

/** The passes over a simulated server with the database "shop". */
final class DatabaseChecksTest implements QueryRunner {
    private static final Result SHOP = new Result("LOCALE\tC\tt\tshop\t7\t\n", "", false);
    private static final Result NO_POSTGIS = new Result("LIBRARY\tpostgis\tt\tshop\t0\tno file\n", "", false);
    private static final Lacks POSTGIS = new Lacks(List.of("the library \"postgis\""), 0);

    private final Map<String, Result> results = new HashMap<>(Map.of("postgres", SHOP));
    private final List<String> visited = new ArrayList<>();
    private Path file;
    private DatabaseChecks checks;
    private boolean regular = true;
    private long requests;
    private long nanos;

    @BeforeEach
    void create(@TempDir Path directory) {
        file = directory.resolve("missing");
        checks = new DatabaseChecks(this, file);
    }

    @Override
    public void start(Query step) {
        visited.add(step.database());
    }

    @Override
    public Optional<Result> result() {
        return Optional.of(results.getOrDefault(visited.getLast(), new Result("", "", false)));
    }

    private void runFor(int seconds) {
        for (int i = 0; i < 10 * seconds; i++) {
            nanos += TimeUnit.MILLISECONDS.toNanos(100);
            checks.tick(regular, requests, nanos);
        }
    }

    @Test
    void when_nothing_is_missing_then_there_is_one_pass_per_minute() {
        runFor(120);
        assertEquals(List.of("postgres", "shop", "postgres", "shop"), visited);
    }

    @Test
    void when_a_primary_lacks_something_then_it_checks_from_the_request_until_the_correction() {
        regular = false;
        results.put("shop", NO_POSTGIS);
        runFor(120);
        assertEquals(List.of(), visited);

        requests++;
        runFor(1);
        assertEquals(POSTGIS, checks.lacks());

        results.remove("shop");
        runFor(11);
        assertEquals(Lacks.NONE, checks.lacks());
    }

    @Test
    void when_a_database_cannot_be_checked_then_its_old_result_does_not_prevent_a_switchover_for_ever() {
        results.put("shop", NO_POSTGIS);
        runFor(1);
        results.put("shop", new Result("", "lock timeout", true));
        runFor(11);
        assertEquals("", checks.unchecked());
        assertEquals(POSTGIS, checks.lacks());
        runFor(22);
        assertEquals(
                "could not check the locales and libraries of database \"shop\": lock timeout", checks.unchecked());
        assertEquals(new Lacks(List.of(), 1), checks.lacks());

        results.put("postgres", new Result("LOCALE\tC\tt\tother\t8\t\n", "", false));
        runFor(61);
        assertEquals("", checks.unchecked());
        assertEquals(Lacks.NONE, checks.lacks());
    }

    @Test
    void when_requests_come_faster_than_a_pass_ends_then_the_last_database_is_still_checked() {
        final StringBuilder others = new StringBuilder();
        for (int oid = 100; oid < 130; oid++) {
            others.append("LOCALE\tC\tt\tother\t" + oid + "\t\n");
        }
        results.put("postgres", new Result(others + SHOP.lines(), "", false));
        results.put("shop", NO_POSTGIS);

        while (requests < 10) {
            requests++;
            runFor(1);
        }
        assertEquals(POSTGIS, checks.lacks());

        runFor(7);
        assertEquals(requests, checks.tick(regular, requests, nanos));
    }

    @Test
    void when_the_database_postgres_is_missing_then_another_one_is_used() {
        results.put("postgres", new Result("", "does not exist", true));
        results.put("template1", SHOP);
        runFor(120);
        assertEquals(List.of("postgres", "template1", "shop", "template1", "shop"), visited);
    }

    @Test
    void when_no_login_works_because_of_the_locale_then_that_is_essential() {
        Result refusal = new Result("", "database locale is incompatible with operating system", true);
        results.putAll(Map.of("postgres", refusal, "template1", refusal));
        runFor(1);
        assertEquals(List.of("the default locale"), checks.lacks().essential());
    }

    @Test
    void when_a_role_causes_many_findings_then_they_do_not_hide_an_essential_one() {
        results.put("postgres", new Result(SHOP.lines() + "LOCALE\txx\tf\tmine\t9\tinvalid\n".repeat(2000), "", false));
        results.put("shop", NO_POSTGIS);
        runFor(1);
        assertEquals(new Lacks(POSTGIS.essential(), 1), checks.lacks());
    }

    @Test
    void when_the_server_restarts_then_it_knows_the_last_result_unless_the_file_is_corrupted() throws IOException {
        results.put("shop", NO_POSTGIS);
        runFor(1);
        assertEquals(POSTGIS, new DatabaseChecks(this, file).lacks());

        Files.writeString(file, "LIBR");
        assertEquals(Lacks.NONE, new DatabaseChecks(this, file).lacks());
    }

    @Test
    void when_a_requested_pass_fails_then_the_request_ends_with_an_unknown_result() {
        results.put("shop", new Result("", "lock timeout", true));
        requests++;
        runFor(1);
        assertEquals(requests, checks.tick(regular, requests, nanos));
        assertEquals(Missing.unchecked("shop", "lock timeout"), checks.unchecked());
    }
}
