package org.pgraft.harness;

import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;

/**
 * Three servers that Patroni and etcd keep available, without pgraft. Each host runs PostgreSQL, Patroni and etcd. As
 * with pgraft, one standby must confirm each commit.
 */
public final class PatroniCluster extends FailoverCluster {
    private static final String CONFIGURATION = "/patroni.yml";

    /**
     * Each check connects to all servers. Checks of several clusters without a pause would keep the processors busy.
     */
    private static final long CHECK_MILLIS = 1000;

    /** PostgreSQL writes to the log of Patroni, so both have the same time format. */
    private static final String PATRONI = """
        scope: bench
        name: %1$s
        log:
          format: '%%(asctime)s.%%(msecs)03d GMT %%(levelname)s: %%(message)s'
          dateformat: '%%Y-%%m-%%d %%H:%%M:%%S'
        restapi: {listen: '%2$s:8008', connect_address: '%2$s:8008'}
        etcd3: {hosts: '%3$s'}
        bootstrap:
          dcs:
            ttl: %8$d
            loop_wait: %9$d
            retry_timeout: %10$d
            synchronous_mode: quorum
            postgresql:
              use_pg_rewind: true
              parameters: {%4$s}
          initdb: [{encoding: UTF8}, {auth: trust}, no-locale]
        postgresql:
          listen: '%2$s:%5$d'
          connect_address: '%2$s:%5$d'
          bin_dir: %6$s
          data_dir: %7$s/data
          pgpass: %7$s/pgpass
          parameters: {unix_socket_directories: %7$s}
          pg_hba: ['host all,replication all all trust']
          authentication: {superuser: {username: postgres}, replication: {username: replicator}}
          basebackup: [{checkpoint: fast}]
          remove_data_directory_on_rewind_failure: true
          remove_data_directory_on_diverged_timelines: true
        """;

    private static final String ETCD = """
        name: %1$s
        data-dir: %2$s/etcd
        listen-client-urls: http://%3$s:2379
        advertise-client-urls: http://%3$s:2379
        listen-peer-urls: http://%3$s:2380
        initial-advertise-peer-urls: http://%3$s:2380
        initial-cluster: %4$s
        enable-grpc-gateway: true
        log-level: warn
        """;

    /** Patroni's settings {@code ttl}, {@code loop_wait} and {@code retry_timeout}, in seconds. */
    public record Timeouts(int ttl, int loopWait, int retryTimeout) {
        public static final Timeouts DEFAULT = new Timeouts(30, 10, 10);

        /** Patroni 4 replaces lower values by these. */
        public static final Timeouts LOWEST = new Timeouts(20, 1, 3);
    }

    private final Timeouts timeouts;

    private PatroniCluster(TestCluster cluster, Timeouts timeouts) {
        super(cluster);
        this.timeouts = timeouts;
    }

    /** The reason why Patroni cannot run; empty if it can. */
    public static Optional<String> obstacle() {
        return Boolean.getBoolean("pgraft.bench.patroni")
                ? Optional.empty()
                : Optional.of("it needs containers, or Patroni 4 and etcd on this machine; PATRONI=0 skips it");
    }

    /** Starts three servers, and waits until each of them may fail. The other settings are those of PostgreSQL. */
    public static PatroniCluster started(Timeouts timeouts, Map<String, String> settings) throws Exception {
        PatroniCluster created =
                new PatroniCluster(TestCluster.prepared(SIZE, Map.of(), Build.plain(), node -> {}), timeouts);
        try {
            for (TestNode node : created.nodes()) {
                created.configure(node, settings);
            }
            created.nodes().forEach(created::start);
            created.awaitStreaming();
            return created;
        } catch (Exception | Error e) {
            created.cluster().closeAfterFailure(e);
            throw e;
        }
    }

    private void configure(TestNode node, Map<String, String> settings) {
        NodeHost host = node.host();
        String clients =
                nodes().stream().map(each -> each.host().address() + ":2379").collect(Collectors.joining(","));
        String peers = nodes().stream()
                .map(each -> each.name() + "=http://" + each.host().address() + ":2380")
                .collect(Collectors.joining(","));
        String parameters = settings.entrySet().stream()
                .map(each -> each.getKey() + ": '" + each.getValue() + "'")
                .collect(Collectors.joining(", "));
        node.write(
                host.directory() + "/etcd.yml", ETCD.formatted(node.name(), host.directory(), host.address(), peers));
        node.write(
                host.directory() + CONFIGURATION,
                PATRONI.formatted(
                        node.name(),
                        host.address(),
                        clients,
                        parameters,
                        host.serverPort(),
                        host.binaries(),
                        host.directory(),
                        timeouts.ttl(),
                        timeouts.loopWait(),
                        timeouts.retryTimeout()));
    }

    /** Names and versions of the programs. */
    public String versions() {
        return nodes().get(0)
                .host()
                .run("sh", "-c", "patroni --version && etcd --version | head -n 1")
                .orFail("versions")
                .text()
                .strip()
                .replace("patroni", "Patroni")
                .replace("\n", " and ")
                .replace(" Version:", "");
    }

    @Override
    public String software() {
        return "Patroni";
    }

    /** Starts etcd and Patroni, which starts PostgreSQL. Does not wait for them. */
    @Override
    public void start(TestNode node) {
        // the working directory shows which processes belong to the node
        node.host().run("sh", "-c", """
            cd "$1" || exit 1
            setsid etcd --config-file etcd.yml >> etcd.log 2>&1 &
            setsid patroni patroni.yml >> server.log 2>&1 &
            """, "sh", node.host().directory()).orFail("starting Patroni");
    }

    @Override
    public void switchOver(TestNode primary) throws InterruptedException {
        // Patroni may refuse the first request. It refuses further ones when this server is not the primary any more.
        Await.until("a standby replaces " + primary, () -> {
            primary.host()
                    .run(
                            "patronictl",
                            "-c",
                            primary.host().directory() + CONFIGURATION,
                            "switchover",
                            "--leader",
                            primary.name(),
                            "--force");
            return !primary().equals(primary);
        });
    }

    /**
     * Waits for a random part of {@code loop_wait}. Patroni renews its lock only that often, and the lock of a lost
     * primary must expire.
     */
    public void awaitRandomMoment() throws InterruptedException {
        Thread.sleep(ThreadLocalRandom.current().nextLong(1000L * timeouts.loopWait()));
    }

    /** Waits twice as long as for pgraft, because Patroni checks a server only every 10 seconds by default. */
    @Override
    public void awaitStreaming() throws InterruptedException {
        try {
            awaitStreaming(CHECK_MILLIS);
        } catch (AssertionError e) {
            awaitStreaming(CHECK_MILLIS);
        }
    }
}
