package org.pgraft.kubernetes;

import java.net.URI;
import java.nio.file.Path;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import org.pgraft.harness.Await;
import org.pgraft.harness.Command;
import org.pgraft.harness.Output;
import org.pgraft.harness.Session;

/** The chart, installed as "db" in the Kubernetes of tests/kubernetes/node. */
final class Release implements AutoCloseable {
    private static final Duration DEADLINE = Duration.ofMinutes(6);
    private static final String CHART = " db packaging/helm/pgraft ";

    /** The test machine has two cores for up to seven pods. */
    private static final String SMALL =
            "--set members.resources.requests.cpu=200m --set members.resources.requests.memory=256Mi ";

    private URI uri;
    private String writes;

    /** Installs the chart with further options of Helm. */
    void install(String options) throws Exception {
        run("helm install" + CHART + SMALL + "--set image=" + System.getenv("PGRAFT_IMAGE") + " " + options);
        writes = addressOf("db");
        readSecret();
    }

    void upgrade(String options) {
        run("helm upgrade" + CHART + "--reuse-values " + options);
    }

    void readSecret() {
        uri = URI.create(run("kubectl get secret db-application -o jsonpath={.data.uri} | base64 -d"));
    }

    /** Runs a command line on the node, and returns its output. */
    static String run(String command) {
        return attempt(command).orFail(command).text().strip();
    }

    static Output attempt(String command) {
        String sources = Path.of("").toAbsolutePath().toString();
        return Command.run(
                List.of("env", "-C", sources, "tests/kubernetes/node", "run", "bash", "-ec", command),
                DEADLINE.toSeconds());
    }

    /** Runs a command line in the pod of a member. */
    static String exec(String pod, String command) {
        return run("kubectl exec " + pod + " -- " + command);
    }

    static String addressOf(String service) {
        return run("kubectl get service " + service + " -o jsonpath={.spec.clusterIP}");
    }

    /** Connects as the application does. */
    Session connect() throws SQLException {
        return connect(writes);
    }

    Session connect(String address) throws SQLException {
        String[] login = uri.getUserInfo().split(":", 2);
        return new Session(DriverManager.getConnection(
                "jdbc:postgresql://" + address + ":" + uri.getPort() + uri.getPath() + "?" + uri.getQuery()
                        + "&connectTimeout=5&socketTimeout=60",
                login[0],
                login[1]));
    }

    String text(String query) throws SQLException {
        try (Session session = connect()) {
            return session.text(query);
        }
    }

    /** The pod of the primary. */
    String primary() throws InterruptedException {
        return Await.value("there is a primary", DEADLINE, () -> text("SHOW pgraft.name"), name -> true);
    }

    /** Waits until so many members vote and stream, no other one exists, and all pods are ready. */
    void await(int members) throws InterruptedException {
        String query =
                "SELECT count(*) || '/' || count(*) FILTER (WHERE is_voter AND f.state IN ('running', 'streaming'))"
                        + " FROM pgraft_members() LEFT JOIN pgraft_failover_status() f USING (name)";
        // The image for the upgrade has another C library.
        String collationWarning = "WARNING: .* collation version mismatch\\nDETAIL: .*\\nHINT: .*";
        Await.value(
                "the cluster has " + members + " members",
                DEADLINE,
                () -> {
                    // Each attempt starts programs, and the pods need the CPU.
                    Thread.sleep(2000);
                    return attempt("kubectl exec " + text("SHOW pgraft.name") + " -- psql -XAtc \"" + query + "\"")
                            .text()
                            .replaceAll(collationWarning, "")
                            .strip();
                },
                (members + "/" + members)::equals);
        run("kubectl rollout status statefulset/db && kubectl rollout status statefulset/db-pooler");
    }

    /** Kills pods and deletes their volumes. Returns when they run with new ones. */
    void destroy(String... pods) throws InterruptedException {
        for (String pod : pods) {
            exec(pod, "touch /var/lib/postgresql/old");
            run("kubectl delete --wait=false pvc data-" + pod);
        }
        run("kubectl delete pod --grace-period=0 --force " + String.join(" ", pods));
        for (String pod : pods) {
            awaitNewVolume(pod);
        }
    }

    /** Waits until a pod runs without the file "old". */
    static void awaitNewVolume(String pod) throws InterruptedException {
        Await.until(
                pod + " has a new volume",
                () -> attempt("sleep 1; kubectl exec " + pod + " -- test ! -e /var/lib/postgresql/old")
                                .status()
                        == 0);
    }

    /** Keeps the logs of the pods in target/kubernetes.log. */
    @Override
    public void close() {
        attempt("{ kubectl get pods; kubectl logs --selector=app.kubernetes.io/name=pgraft --all-containers --prefix"
                + " --tail=-1 --max-log-requests=20; } >>target/kubernetes.log 2>&1");
        run("helm uninstall db --ignore-not-found && kubectl delete pods --all --grace-period=0 --force"
                + " && kubectl delete pvc,secret,configmap --all");
    }
}
