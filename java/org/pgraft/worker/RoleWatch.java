package org.pgraft.worker;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.pgraft.database.failover.RoleCall;
import org.pgraft.database.failover.RoleCommand;
import org.pgraft.node.settings.Settings;
import org.pgraft.worker.shmem.FailoverPage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts {@code pgraft.role_command} when the role of this server changes. The role is read from shared memory, as
 * sessions do. So it survives a restart of the worker, and is also known while the engine waits for the other members.
 *
 * <p>Called by the worker's main thread only.
 */
final class RoleWatch {
    private static final Logger LOG = LoggerFactory.getLogger(RoleWatch.class);

    /**
     * How long the exit of the worker waits for the start of a process. It normally takes a few milliseconds, but much
     * longer on a busy machine. The whole exit is limited to 4 seconds; see crash_exit.c.
     */
    private static final long START_MILLIS = 3000;

    private final FailoverPage failover;
    private final RoleCommand runner;
    private final long fenceWaitNanos;
    private final String ownName;

    private String command;
    private long limitMillis;
    private String followed = "";
    private boolean stopping;
    private RoleCall last = RoleCall.NONE;
    private CompletableFuture<Void> started = CompletableFuture.completedFuture(null);

    RoleWatch(Settings settings, FailoverPage failover) {
        this.failover = failover;
        runner = new RoleCommand(settings.dataDir(), failure -> LOG.warn("pgraft.role_command failed: {}", failure));
        fenceWaitNanos = TimeUnit.MILLISECONDS.toNanos(settings.failover().fenceWaitMillis());
        ownName = settings.name().isEmpty() ? Integer.toString(settings.nodeId()) : settings.name();
        reload(settings);
    }

    void reload(Settings settings) {
        command = settings.failover().enabled() ? settings.roleCommand() : "";
        limitMillis = settings.roleCommandTimeoutMillis();
        if (!command.isEmpty() && adoptsOrphans()) {
            LOG.warn("pgraft.role_command is ignored, because PostgreSQL is process 1; start the container with an init"
                    + " process");
            command = "";
        }
        if (command.isEmpty()) {
            last = RoleCall.NONE;
        }
    }

    /**
     * Process 1 becomes the parent of each process whose parent has ended. The postmaster would take the failure of
     * such a process for a crash, and would wait for it before a restart in place.
     */
    private static boolean adoptsOrphans() {
        return ProcessHandle.current()
                .parent()
                .filter(postmaster -> postmaster.pid() == 1)
                .isPresent();
    }

    /** Sets the name of the primary that this server follows; empty if there is none. */
    void follows(String primary) {
        followed = primary;
    }

    /** Called in each round. Does not block. */
    void check(long nowNanos) {
        if (command.isEmpty()) {
            return;
        }
        final boolean isPrimary = !stopping && failover.servesWrites(fenceWaitNanos, nowNanos);
        if (isPrimary) {
            // The engine may report only later that this server no longer follows its predecessor.
            followed = "";
        }
        final RoleCall call = new RoleCall(command, isPrimary, isPrimary ? ownName : followed);
        if (call.isDueAfter(last)) {
            LOG.info("running pgraft.role_command with the arguments {}", call.arguments());
            started = runner.start(call, limitMillis);
            last = call;
        }
    }

    /**
     * The server stops or restarts, and its sessions end now. An earlier call could remove an address before the last
     * commits are answered through it.
     */
    void stop(long nowNanos) {
        stopping = true;
        check(nowNanos);
        started.exceptionally(failure -> null)
                .completeOnTimeout(null, START_MILLIS, TimeUnit.MILLISECONDS)
                .join();
        if (!started.isDone()) {
            LOG.warn("pgraft.role_command failed: it did not start within {} ms", START_MILLIS);
        }
    }
}
