package org.pgraft.scenarios.tool;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.pgraft.harness.LocalFiles.LIBRARY;
import static org.pgraft.harness.LocalFiles.LOCALE;
import static org.pgraft.harness.Machines.configuration;
import static org.pgraft.harness.Machines.join;
import static org.pgraft.harness.Machines.pgraft;

import org.junit.jupiter.api.Test;
import org.pgraft.harness.Await;
import org.pgraft.harness.LocalFiles;
import org.pgraft.harness.Machines;
import org.pgraft.harness.Output;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;
import org.pgraft.scenarios.MachinesFixture;

/** {@code pgraft join} on a machine that lacks what the databases need. */
final class JoinRequirementsTest extends MachinesFixture {
    @Test
    void when_a_machine_lacks_a_locale_and_a_library_then_it_joins_only_after_their_installation() throws Exception {
        String token = init();
        LocalFiles.installLibrary(n1);
        LocalFiles.installLocale(n1);
        restart(n1);
        awaitWrite(n1);
        n1.rows("CREATE DATABASE shop TEMPLATE template0 LOCALE '" + LOCALE + "'");
        try (Session session = n1.connectTo("shop")) {
            session.run(LocalFiles.CREATE_FUNCTION);
            session.run("CREATE TEXT SEARCH DICTIONARY usual (TEMPLATE = simple, STOPWORDS = english)");
        }
        n1.rows("CREATE ROLE app");
        n1.rows("ALTER ROLE app SET session_preload_libraries = nowhere");
        TestNode n2 = machines.add();
        String before = configuration(n2);

        Output refusal = Machines.run(n2, join(n2, n1, token));

        assertNotEquals(0, refusal.status(), refusal::text);
        assertContains(
                refusal.text(),
                "could not serve all databases",
                "database \"shop\" needs the locale \"" + LOCALE + "\"",
                "database \"shop\" needs the library \"" + LIBRARY + "\"",
                "Install the locale on this machine");
        assertFalse(refusal.text().contains("nowhere"), "the primary lacks it, too");
        assertEquals(before, configuration(n2));
        pgraft(n2, join(n2, n1, token, "--witness", "--dry-run"));

        LocalFiles.installLibrary(n2);
        LocalFiles.installLocale(n2);
        restart(n2);
        pgraft(n2, join(n2, n1, token));

        // The command has started the server without the test's path for locales.
        restart(n2);
        Await.until("n2 serves the database", () -> {
            try (Session session = n2.connectTo("shop")) {
                session.run("LOAD '" + LIBRARY + "'");
                return true;
            }
        });
    }

    @Test
    void when_a_removed_server_does_not_preload_a_used_library_then_it_joins_again_only_with_it() throws Exception {
        String preload = "ALTER SYSTEM SET shared_preload_libraries = pgraft, pg_stat_statements";
        String token = init();
        TestNode n2 = joined(token);
        pgraft(n1, "remove", "n2");
        n1.rows(preload);
        restart(n1);
        awaitWrite(n1);
        n1.rows("CREATE EXTENSION pg_stat_statements");

        Machines.assertRefused("Add the library to shared_preload_libraries on this machine", n2, join(n2, n1, token));

        n2.rows(preload);
        restart(n2);
        pgraft(n2, join(n2, n1, token));
        Await.until(
                "the extension works",
                () -> !n2.rows("TABLE pg_stat_statements").isEmpty());
    }

    private static void restart(TestNode node) throws InterruptedException {
        node.stop("fast");
        node.startServer();
    }
}
