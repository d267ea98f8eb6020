package org.pgraft.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.pgraft.harness.Certificates;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;
import org.pgraft.node.tls.TestAuthority;

/** Measures the cost of TLS between members: the same puts on a cluster with TLS and on one without it. */
final class TlsCost {
    private final Bench bench;
    private final TestAuthority authority;

    /** @param certificates directory for the certificates */
    TlsCost(Bench bench, Path certificates) throws IOException {
        this.bench = bench;
        this.authority = new TestAuthority(certificates);
    }

    void run() throws Exception {
        try (TestCluster encrypted =
                TestCluster.prepared(bench.cluster().nodes().size(), bench.settings())) {
            for (TestNode node : encrypted.nodes()) {
                Certificates.enableTls(node, authority, "on");
            }
            encrypted.startAll();
            encrypted.leader();
            compare(encrypted, 1);
            compare(encrypted, 64);
        }
    }

    private void compare(TestCluster encrypted, int clients) throws Exception {
        double seconds = bench.options().seconds();
        String put = Bench.put(Bench.KEYS, Bench.VALUE_BYTES);
        List<List<Sample>> samples = bench.alternating(List.of(
                () -> new PgBench(encrypted.leader()).run(put, clients, seconds),
                () -> bench.atLeader().run(put, clients, seconds)));
        String what = "put, TLS between the members, " + clients + (clients == 1 ? " client" : " clients");
        bench.add(
                clients == 1
                        ? Row.compared(
                                what + ": median latency",
                                Sample.median(samples.get(0), Sample::p50),
                                Sample.median(samples.get(1), Sample::p50),
                                "ms",
                                "without")
                        : Row.compared(
                                what,
                                Sample.median(samples.get(0), Sample::rate),
                                Sample.median(samples.get(1), Sample::rate),
                                "/s",
                                "without"));
    }
}
