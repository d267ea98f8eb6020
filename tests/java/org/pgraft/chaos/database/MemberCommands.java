package org.pgraft.chaos.database;

import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import org.pgraft.harness.Await;
import org.pgraft.harness.FailoverCluster;
import org.pgraft.harness.Machines;
import org.pgraft.harness.Output;
import org.pgraft.harness.TestNode;

/**
 * An operator changes the members or their credentials with the program pgraft, and a server fails meanwhile. If the
 * command fails, one repetition must succeed. The results describe the round.
 */
record MemberCommands(FailoverCluster cluster, Random random) {
    private static final int FAULT_DELAY_MAX_MILLIS = 3_000;

    /** A standby is removed, and joins again with its files. */
    String rejoin() throws Exception {
        TestNode standby = FaultSteps.standby(cluster, random);
        remove(standby);
        return standby + " removed and joined, " + join(standby);
    }

    /** The machine of a standby is lost. An empty server takes its place. */
    String replace() throws Exception {
        TestNode standby = FaultSteps.standby(cluster, random);
        Machines.reinstall(standby);
        remove(standby);
        return standby + " replaced, " + join(standby);
    }

    /** The fault begins after the first step, so the rotation must not leave the server out. */
    String rotate() throws Exception {
        TestNode member = FaultSteps.anyNode(cluster, random);
        String old = credential(member, "role");
        String fault = disturb(
                member,
                () -> credential(member, "secrets").lines().count() > 1,
                FaultSteps.anyNode(cluster, random),
                "rotate",
                "--yes");
        for (TestNode node : cluster.nodes()) {
            if (credential(node, "secrets").contains(old)) {
                throw new AssertionError(node + " still accepts " + old);
            }
        }
        return "credentials rotated on " + member + ", " + fault;
    }

    private static String credential(TestNode node, String file) {
        return node.host()
                .run("cat", Machines.credentials(node) + "/" + file)
                .orFail("cat")
                .text();
    }

    private void remove(TestNode member) throws InterruptedException {
        Machines.pgraft(cluster.primary(), "remove", member.name());
    }

    /** The primary fails when the cluster has begun to add the server. */
    private String join(TestNode node) throws Exception {
        TestNode primary = cluster.primary();
        String token = Machines.token(Machines.pgraft(primary, "token"));
        String fault = disturb(
                node,
                () -> primary.number("SELECT count(*) FROM pgraft_members()")
                        == cluster.nodes().size(),
                primary,
                Machines.join(node, primary, token));
        node.setId(Integer.parseInt(
                Await.value(node + " shows its id", () -> node.text("SHOW pgraft.node_id"), id -> true)));
        return fault;
    }

    /** Runs a command on a machine, and lets a server fail when the command has begun its changes. */
    private String disturb(TestNode machine, Callable<Boolean> begun, TestNode victim, String... arguments)
            throws Exception {
        FutureTask<Output> command = new FutureTask<>(() -> Machines.asService(machine, arguments));
        new Thread(command, "operator").start();
        Await.until("the command has begun", () -> command.isDone() || begun.call());
        Thread.sleep(random.nextInt(FAULT_DELAY_MAX_MILLIS));
        if (command.isDone()) {
            command.get().orFail("pgraft " + arguments[0] + " without a fault");
            return fail(victim) + " afterwards";
        }
        String fault = fail(victim) + " meanwhile";
        if (command.get().status() == 0) {
            return fault;
        }
        System.out.println("interrupted by the fault: " + command.get().text());
        cluster.primary();
        victim.awaitState("RUNNING");
        Machines.asService(machine, arguments).orFail("the repetition of pgraft " + arguments[0]);
        return fault + ", the command was repeated";
    }

    /** Returns when the fault has ended. */
    private String fail(TestNode victim) throws InterruptedException {
        int kind = random.nextInt(4);
        if (kind == 0) {
            cluster.pause(victim);
            FaultSteps.hold(random);
            cluster.resume(victim);
            return victim + " paused";
        }
        if (kind == 1 && cluster.cluster().isolationObstacle().isEmpty()) {
            String isolated = FaultSteps.isolate(cluster, victim, random);
            cluster.cluster().heal();
            return isolated;
        }
        cluster.kill(victim);
        FaultSteps.hold(random);
        cluster.start(victim);
        return victim + " killed";
    }
}
