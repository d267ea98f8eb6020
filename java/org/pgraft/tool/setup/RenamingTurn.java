package org.pgraft.tool.setup;

import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import org.pgraft.shared.health.ServerState;
import org.pgraft.tool.cli.ExitStatus;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.FaultTolerance;
import org.pgraft.tool.cluster.MemberStatus;
import org.pgraft.tool.cluster.Members;
import org.pgraft.tool.machine.LocalServer;
import org.pgraft.tool.machine.NodeFiles;
import org.pgraft.tool.machine.Target;
import org.pgraft.tool.sql.Session;

/**
 * Lets the servers stop one after the other. A lock covers the time until the others see that a server is down. So it
 * may expire, also if the command was killed.
 */
final class RenamingTurn {
    /** Standbys that wait go first. Otherwise each server could have to switch over. */
    private static final int PRIMARY_DELAY_SECONDS = 5;

    /** The order of a switchover is repeated once per second. */
    private static final int REFUSALS_MAX = 100;

    private final Output out;
    private String lease;
    private int calmSeconds;
    private int refusals;

    RenamingTurn(Output out) {
        this.out = out;
    }

    /** Returns when the server may stop. A primary first hands over. */
    void take(LocalServer server) throws IOException, InterruptedException {
        await(server, (session, self) -> {
            release(session);
            if (!canSpare(session) || (self.is(ServerState.RUNNING) && ++calmSeconds < PRIMARY_DELAY_SECONDS)) {
                return false;
            }
            lease = session.text(
                    "SELECT lease FROM pgraft_lock('pgraft upgrade', '60 s', '0', $1, false)", self.name());
            if (lease == null) {
                return waitFor("Another machine has its turn.");
            }
            if (!canSpare(session)) {
                return false;
            }
            if (self.is(ServerState.RUNNING)
                    && Boolean.TRUE.equals(FaultTolerance.of(session).survives())) {
                handOver(session);
                return false;
            }
            return true;
        });
    }

    /** Just after an upgrade, the standbys still copy the logical slots. So the order can be refused for some time. */
    private void handOver(Session session) {
        try {
            out.progress(session.limit(Primary.PATIENCE).text("SELECT pgraft_switchover()") + " takes over");
            refusals = 0;
        } catch (ToolException e) {
            if (e.status() == ExitStatus.UNKNOWN) {
                throw e;
            }
            if (!e.isTemporary() || ++refusals > REFUSALS_MAX) {
                release(session);
                throw ToolException.failed(
                                "the new name needs a switchover, but " + e.getMessage(),
                                Objects.toString(e.hint(), "Run pgraft switchover.") + " Then repeat the command.")
                        .withDetail(e.detail());
            }
            out.progress("waiting: " + e.getMessage());
        }
    }

    /** With fewer than three votes, the time never gets better. */
    private boolean canSpare(Session session) {
        final Members members = Members.measured(session);
        for (MemberStatus member : members.all()) {
            if (!member.isReady() && !member.isGone()) {
                return waitFor(member.name() + " is not ready.");
            }
        }
        final FaultTolerance tolerance = FaultTolerance.of(session);
        return Boolean.TRUE.equals(tolerance.survives())
                || members.with(MemberStatus::votes).size() < 3
                || waitFor(members.first(MemberStatus::isGone)
                        .map(member -> member.name() + " is not ready.")
                        .orElse(tolerance.message()));
    }

    /** Returns when the server works under its new name. */
    void end(LocalServer server) throws IOException, InterruptedException {
        await(server, (session, self) -> {
            if (!self.isReady() || self.isMisnamed()) {
                return waitFor(self.name() + " is not ready.");
            }
            release(session);
            return true;
        });
    }

    private void release(Session session) {
        if (lease != null) {
            session.rows("SELECT pgraft_unlock($1::bigint)", lease);
            lease = null;
        }
    }

    private boolean waitFor(String reason) {
        out.progress("waiting: " + reason);
        calmSeconds = 0;
        return false;
    }

    private void await(LocalServer server, BiPredicate<Session, MemberStatus> condition)
            throws IOException, InterruptedException {
        final int node = new NodeFiles(server.data(), server.pgraftDirectory()).nodeId();
        long deadline = System.nanoTime() + Primary.PATIENCE.toNanos();
        while (true) {
            try (Session session = Target.at(server.data()).connect()) {
                final MemberStatus self = Members.measured(session)
                        .first(member -> member.id() == node)
                        .orElseThrow(() -> ToolException.failed(
                                "this server is not a member", "Stop it, and repeat the command."));
                deadline = System.nanoTime() + Primary.PATIENCE.toNanos();
                if (condition.test(session, self)) {
                    return;
                }
            } catch (ToolException e) {
                if (!e.isTemporary() || System.nanoTime() - deadline > 0) {
                    throw e;
                }
            }
            TimeUnit.SECONDS.sleep(1);
        }
    }
}
