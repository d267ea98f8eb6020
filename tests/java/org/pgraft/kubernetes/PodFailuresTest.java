package org.pgraft.kubernetes;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.pgraft.kubernetes.Release.attempt;
import static org.pgraft.kubernetes.Release.exec;
import static org.pgraft.kubernetes.Release.run;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TableLoad;

/** Kubernetes stops, moves and loses pods, while an application writes through the poolers. */
@Tag("kubernetes")
@Timeout(value = 20, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class PodFailuresTest {
    private static final Release DB = new Release();

    @BeforeAll
    @Timeout(value = 10, unit = TimeUnit.MINUTES)
    static void install() throws Exception {
        DB.install("");
        DB.await(3);
    }

    @AfterAll
    static void uninstall() {
        DB.close();
    }

    /** Checks that no commit is lost and that all members return, and gives the errors of the application. */
    @SuppressWarnings("SystemOut") // the pauses are a measurement
    private static List<String> underLoad(String event, TableLoad.Scenario scenario) throws Exception {
        try (Session session = DB.connect()) {
            session.run("DROP TABLE IF EXISTS load");
        }
        TableLoad load = TableLoad.through(DB::connect, 2, 50, running -> {
            running.awaitMore(20);
            running.resetGap();
            scenario.run(running);
            DB.await(3);
            running.awaitMore(20);
        });
        System.out.printf(
                "%s: longest pause %.1f s, %d errors%n",
                event, load.longestGap().seconds(), load.errors().size());
        load.assertKept();
        return load.errors();
    }

    @Test
    void when_the_chart_is_installed_then_the_application_has_three_services_and_no_superuser() throws Exception {
        assertEquals("false", DB.text("SELECT rolsuper::text FROM pg_roles WHERE rolname = current_user"));
        Await.until("a standby serves reads", () -> {
            try (Session reads = DB.connect(Release.addressOf("db-read"))) {
                return reads.text("SELECT pg_is_in_recovery()::text").equals("true");
            }
        });
        try (Session session = DB.connect(Release.addressOf("db-session"))) {
            session.run("LISTEN orders");
        }
        assertEquals("t", run("""
            secret() { kubectl get secret "$1" -o "jsonpath={.data.$2}" | base64 -d; }
            uri="$(secret db-application uri)&sslmode=verify-full&sslrootcert=/tmp/ca.crt"
            secret db-tls 'ca\\.crt' | kubectl exec -i db-1 -- tee /tmp/ca.crt >/dev/null
            kubectl exec db-1 -- psql -XAtc 'SELECT true' "$uri"
            """));
        assertEquals("", exec("db-pooler-1 -c pooler", "find /etc/pgraft -name secret"));
        assertTrue(exec("db-1", "pgraft status").contains("db-3"));
    }

    @Test
    void when_statements_are_canceled_at_once_then_each_one_ends_also_after_a_restart_and_scaling() throws Exception {
        String survivor = "kubectl get pod db-pooler-2 -o jsonpath={.metadata.uid}";
        String before = run(survivor);
        try {
            cancelThroughEachService();

            run("kubectl delete pod db-pooler-1");
            DB.await(3);
            cancelThroughEachService();

            try (Cancels old = new Cancels(DB, "db")) {
                DB.upgrade("--set poolers.count=3");
                DB.await(3);
                old.assertAllArrive();
            }
            cancelThroughEachService();
        } finally {
            DB.upgrade("--set poolers.count=2");
            DB.await(3);
        }
        assertEquals(before, run(survivor));
    }

    private static void cancelThroughEachService() throws Exception {
        for (String service : List.of("db", "db-read", "db-session")) {
            try (Cancels cancels = new Cancels(DB, service)) {
                cancels.assertAllArrive();
            }
        }
    }

    @Test
    void when_the_members_are_rolled_out_five_times_then_the_application_gets_no_error() throws Exception {
        for (int i = 0; i < 5; i++) {
            assertEquals(List.of(), underLoad("rollout", load -> {
                run("kubectl rollout restart statefulset/db");
                run("kubectl rollout status statefulset/db");
            }));
        }
    }

    @Test
    void when_a_setting_restarts_the_poolers_then_new_connections_succeed_meanwhile() throws Exception {
        CompletableFuture<String> rollout = CompletableFuture.supplyAsync(() -> {
            DB.upgrade("--set 'poolers.settings=default_pool_size = 50'");
            return run("kubectl rollout status statefulset/db-pooler");
        });
        while (!rollout.isDone()) {
            assertEquals("1", DB.text("SELECT 1"));
            Thread.sleep(100);
        }
        rollout.get();
        assertEquals(
                "default_pool_size = 50", exec("db-pooler-1 -c pooler", "cat /var/lib/postgresql/pooler/local.ini"));
    }

    @Test
    void when_the_primary_is_evicted_then_the_application_gets_no_error_and_the_next_eviction_is_refused()
            throws Exception {
        assertEquals(List.of(), underLoad("eviction", load -> {
            String primary = DB.primary();
            assertEquals(0, evict(primary));
            assertNotEquals(0, evict(primary.equals("db-1") ? "db-2" : "db-1"));
            Await.until("another member is the primary", () -> !DB.primary().equals(primary));
        }));
    }

    private static int evict(String pod) {
        return attempt("echo '{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"" + pod
                        + "\"}}' | kubectl create -f - --raw /api/v1/namespaces/default/pods/" + pod + "/eviction")
                .status();
    }

    @Test
    void when_the_primary_is_deleted_while_a_standby_is_down_then_it_waits_for_that_standby() throws Exception {
        assertEquals(List.of(), underLoad("two pods deleted", load -> {
            String primary = DB.primary();
            run("kubectl delete pod " + (primary.equals("db-1") ? "db-2" : "db-1") + " && kubectl delete pod "
                    + primary);
        }));
    }

    @Test
    void when_the_primary_is_deleted_then_the_application_gets_no_error() throws Exception {
        assertEquals(List.of(), underLoad("primary deleted", load -> run("kubectl delete pod " + DB.primary())));
    }

    @Test
    void when_the_primary_is_lost_with_its_volume_then_the_cluster_restores_it() throws Exception {
        underLoad("primary lost with its volume", load -> DB.destroy(DB.primary()));
    }

    @Test
    void when_the_primary_is_cut_off_while_the_api_server_is_frozen_then_another_one_takes_over() throws Exception {
        underLoad("primary cut off", load -> {
            String primary = DB.primary();
            String rules = "for side in -s -d; do iptables -t mangle %s FORWARD $side "
                    + run("kubectl get pod " + primary + " -o jsonpath={.status.podIP}") + " -j DROP; done";
            run("pkill -STOP kube-apiserver && " + rules.formatted("-I"));
            try {
                load.awaitMore(50);
                assertNotEquals(primary, DB.primary());
            } finally {
                run("pkill -CONT kube-apiserver && " + rules.formatted("-D"));
            }
        });
    }

    @Test
    void when_all_pods_are_deleted_then_the_database_returns() throws Exception {
        underLoad("all pods deleted", load -> run("kubectl delete pods --all"));
    }

    @Test
    void when_the_count_changes_to_five_and_back_twice_then_the_members_follow_without_a_restart() throws Exception {
        String pods = "kubectl get pod db-1 db-2 db-3 -o jsonpath={..metadata.uid}";
        String before = run(pods);
        // The second time, the pods return with the volumes of removed members.
        for (int i = 0; i < 2; i++) {
            underLoad("scaling", load -> {
                DB.upgrade("--set members.count=5");
                DB.await(5);
                exec("db-1", "pgraft switchover db-5");
                DB.upgrade("--set members.count=3");
            });
        }
        assertEquals(before, run(pods));
        assertFalse(exec("db-1", "pgraft status").contains("db-4"));
    }
}
