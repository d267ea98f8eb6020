package org.pgraft.chaos;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.pgraft.faults.SlowLink;
import org.pgraft.harness.TestCluster;
import org.pgraft.harness.TestNode;

/** Delays connections to some or all nodes, or limits their bandwidth. */
record SlowLinks(String name, Kind kind) implements Fault {
    enum Kind {
        /** A fixed delay plus random jitter. */
        DELAY,
        LOW_BANDWIDTH
    }

    @Override
    public Optional<String> obstacle(TestCluster cluster) {
        return SlowLink.obstacle(cluster.nodes().get(0).host());
    }

    @Override
    public Set<Injector> injectors() {
        return Set.of(Injector.SLOW_LINK);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) {
        List<TestNode> slow = new ArrayList<>(cluster.nodes());
        if (random.nextBoolean()) {
            Collections.shuffle(slow, random);
            slow = slow.subList(0, random.nextInt(1, slow.size()));
        }
        Map<SlowLink, Long> before = new LinkedHashMap<>();
        slow.forEach(node -> before.put(cluster.link(node), cluster.link(node).delayedBytes()));
        String what = "connections to " + slow + ": " + inject(List.copyOf(before.keySet()), random);
        return new Injection() {
            private long delayed;

            @Override
            public void heal() {
                before.forEach((link, then) -> delayed += link.delayedBytes() - then);
                before.keySet().forEach(SlowLink::restore);
            }

            @Override
            public String verify() throws NoEffect {
                Injection.require(delayed > 0, "no data was delayed: " + what);
                return what + "; " + delayed + " bytes delayed";
            }
        };
    }

    private String inject(List<SlowLink> links, Random random) {
        if (kind == Kind.LOW_BANDWIDTH) {
            int bytes = random.nextInt(4_000, 40_000);
            links.forEach(link -> link.limitBandwidth(bytes));
            return bytes + " bytes/s";
        }
        int millis = random.nextInt(10, 250);
        int jitter = random.nextInt(0, 200);
        links.forEach(link -> link.delay(millis, jitter));
        return millis + " ms delay, " + jitter + " ms jitter";
    }
}
