package org.pgraft.chaos;

import java.sql.SQLException;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.pgraft.harness.Await;
import org.pgraft.harness.Session;
import org.pgraft.harness.TestNode;

/**
 * Replaces a member: a follower, the leader, or a crashed member, with leadership transfers in between. The old member
 * stays stopped, because its id is not used again.
 */
record ChangeMembers(String name) implements Fault {
    private static final String TIMEOUT = "20s";
    private static final int REPLACEMENT_MILLIS = 400;

    /** Ways to replace a member. */
    private enum Method {
        ADD_THEN_REMOVE,
        REPLACE,
        REPLACE_DEAD,
        REPLACE_DURING_LEADER_CRASH
    }

    /** Only one membership change can run at a time. */
    @Override
    public Set<Operator.Task> allowedTasks() {
        return Set.of(Operator.Task.SNAPSHOT, Operator.Task.TRANSFER);
    }

    @Override
    public Injection inject(ChaosCluster cluster, Random random) throws Exception {
        List<Integer> before = members(cluster.leader());
        Method method = Method.values()[random.nextInt(Method.values().length)];
        TestNode leader = cluster.leader();
        TestNode old = method == Method.REPLACE_DEAD || method == Method.REPLACE_DURING_LEADER_CRASH
                ? cluster.randomFollower(random)
                : cluster.randomNode(random);
        boolean leads = old.equals(leader);
        TestNode added = cluster.testCluster().addWaitingNode();
        List<TestNode> candidates = cluster.others(old).stream()
                .filter(node -> method != Method.REPLACE_DURING_LEADER_CRASH || !node.equals(leader))
                .toList();
        TestNode requested = candidates.get(random.nextInt(candidates.size()));
        String arguments = added.sqlArguments();
        if (method == Method.REPLACE_DEAD) {
            old.kill();
        }
        String replacement = "SELECT pgraft_replace_node(" + old.number() + ", " + arguments + ")";
        switch (method) {
            case ADD_THEN_REMOVE -> change(requested, "SELECT pgraft_add_node(" + arguments + ")");
            case REPLACE, REPLACE_DEAD -> change(requested, replacement);
            case REPLACE_DURING_LEADER_CRASH -> {
                ExecutorService operator = Executors.newSingleThreadExecutor();
                try {
                    Future<?> changing = operator.submit(() -> {
                        change(requested, replacement);
                        return null;
                    });
                    Thread.sleep(random.nextInt(REPLACEMENT_MILLIS));
                    leader.kill();
                    leader.start();
                    changing.get();
                } finally {
                    operator.shutdownNow();
                }
            }
        }
        return new Injection() {
            @Override
            public void heal() throws Exception {
                if (method == Method.ADD_THEN_REMOVE) {
                    // the new node becomes the leader before the old one is removed
                    transfer(cluster, added);
                    change(added, "SELECT pgraft_remove_node(" + old.number() + ")");
                }
                cluster.replaceMember(old, added);
                if (old.running()) {
                    old.stop("fast");
                }
            }

            @Override
            public String verify() throws Exception {
                List<Integer> after = members(cluster.leader());
                List<Integer> expected =
                        cluster.nodes().stream().map(TestNode::number).sorted().toList();
                Injection.require(
                        after.equals(expected) && !after.equals(before),
                        "members changed from " + before + " to " + after);
                return method.name().toLowerCase(Locale.ROOT) + ", " + (leads ? "leader " : "") + old
                        + " removed: members changed from " + before + " to " + after;
            }
        };
    }

    private static List<Integer> members(TestNode node) throws SQLException {
        return node.rows("SELECT node_id FROM pgraft_get_nodes() ORDER BY 1").stream()
                .map(row -> Integer.valueOf(row.get(0)))
                .toList();
    }

    /** Retries until the change succeeds, like an operator. */
    private static void change(TestNode on, String sql) throws InterruptedException {
        Await.until(sql + " on " + on, () -> {
            try (Session session = on.connect()) {
                session.run("SET pgraft.command_timeout = '" + TIMEOUT + "'");
                return session.truth(sql);
            }
        });
    }

    private static void transfer(ChaosCluster cluster, TestNode to) throws InterruptedException {
        Await.until(to + " leads", () -> {
            TestNode leader = cluster.leader();
            return leader.equals(to) || leader.truth("SELECT pgraft_transfer_leadership(?)", to.number());
        });
    }
}
