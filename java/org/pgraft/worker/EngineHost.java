package org.pgraft.worker;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.thirdparty.com.google.common.base.Throwables;
import org.pgraft.consensus.membership.CredentialKeeper;
import org.pgraft.database.config.Fallback;
import org.pgraft.database.config.ServerValues;
import org.pgraft.database.config.StartCheck;
import org.pgraft.database.health.Obstacle;
import org.pgraft.node.protocol.AdminRequest;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.Op;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Requests;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.runtime.EngineStatus;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.runtime.EventKind;
import org.pgraft.node.runtime.LastingProblem;
import org.pgraft.node.runtime.ProcessLimits;
import org.pgraft.node.settings.LogLevel;
import org.pgraft.node.settings.Reload;
import org.pgraft.node.settings.Settings;
import org.pgraft.node.tls.Credentials;
import org.pgraft.node.tls.Expiry;
import org.pgraft.shared.os.ConfigException;
import org.pgraft.shared.os.HeapGrowth;
import org.pgraft.shared.os.Program;
import org.pgraft.shared.os.SystemPrograms;
import org.pgraft.store.Tables;
import org.pgraft.worker.engine.Engine;
import org.pgraft.worker.engine.Host;
import org.pgraft.worker.http.CertificateWatch;
import org.pgraft.worker.http.HttpPages;
import org.pgraft.worker.shmem.FailoverPage;
import org.pgraft.worker.shmem.Headers.PgraftEventKind;
import org.pgraft.worker.shmem.Headers.PgraftTick;
import org.pgraft.worker.shmem.Headers.PgraftWorkerState;
import org.pgraft.worker.shmem.LeaseWord;
import org.pgraft.worker.shmem.PoolerPage;
import org.pgraft.worker.shmem.SharedLayout;
import org.pgraft.worker.shmem.SharedMemory;
import org.pgraft.worker.shmem.SlotTable;
import org.pgraft.worker.shmem.StatusPage;
import org.pgraft.worker.shmem.TrialPage;
import org.pgraft.worker.shmem.WatchBell;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the engine of this server and connects it to shared memory. It passes requests from their slots to the engine,
 * and writes responses and status back.
 *
 * <p>Threads: the worker's main thread calls {@link #boot}, {@link #tick}, {@link #reload} and {@link #shutdown}. The
 * engine starts and stops on its own threads, which set the volatile fields of this class. There are no locks.
 */
final class EngineHost {
    private static final Logger LOG = LoggerFactory.getLogger(EngineHost.class);
    private static final String NOT_MEMBER =
            "not a member of a cluster; run pgraft_init() here or pgraft_add_node() on a member";
    private static final String CRASHED = "a thread of the engine crashed";
    private static final String NO_MEMORY =
            "the Java virtual machine ran out of memory; check the server log, pgraft.jvm_heap may be too small";
    private static final Set<String> HEAP_ERRORS = Set.of("Java heap space", "GC overhead limit exceeded");

    /** How often the status is written if only times and counters change. */
    private static final long STATUS_INTERVAL_NANOS = 1_000_000_000L;

    private static final long CHECK_INTERVAL_NANOS = 150_000_000L;

    /** Enough for the start of a member. */
    private static final long USUAL_HEAP_BYTES = 12L << 20;

    /** False if {@code pgraft.jvm_options} selects another garbage collector. */
    private static final boolean SERIAL_COLLECTOR =
            ManagementFactory.getGarbageCollectorMXBeans().getFirst().getName().equals("Copy");

    private final ServerCalls server;
    private final SlotTable slots;
    private final StatusPage page;
    private final LeaseWord lease;
    private final WatchBell bell;
    private final FailoverPage failover;
    private final PoolerPage poolers;
    private final StartCheck startCheck;
    private final HeapGrowth heap = new HeapGrowth(USUAL_HEAP_BYTES);
    private final SlotTable.Handler handler = this::handle;
    private final AtomicBoolean mustRestart = new AtomicBoolean();
    private final Queue<Runnable> afterPublish = new ConcurrentLinkedQueue<>();

    private Settings settings;
    private Engine engine;
    private CertificateWatch certificates;
    private HttpPages metrics;
    private PauseWatch pauses;

    /** Null if the settings cannot be parsed. */
    private RoleWatch roles;

    private volatile String crashReason = CRASHED;
    private volatile boolean started;
    private volatile boolean stopped;
    private volatile boolean changed;
    private volatile EngineException startFailure;
    private long progress;
    private EngineStatus.Phase shownPhase;
    private String shownMessage = "";
    private String rejectedSettings = "";
    private long shownAt;

    /** The wait for other members. */
    private final LastingProblem waiting = new LastingProblem();

    private long checkedAt;
    private boolean invalidSettings;

    EngineHost(SharedMemory memory, SharedLayout layout, ServerCalls server) {
        this.server = server;
        this.slots = new SlotTable(memory, layout, server::wakeSession);
        this.page = new StatusPage(memory, layout);
        this.lease = new LeaseWord(memory, layout, server::boottimeNanos, System::currentTimeMillis);
        this.bell = new WatchBell(memory, server::wakeWorker);
        this.failover = new FailoverPage(memory, layout, server::wakeWorker);
        this.poolers = new PoolerPage(memory, layout);
        this.startCheck = new StartCheck(new TrialPage(memory, layout.failover(), server::wakeWorker));
    }

    void boot(List<String> lines) {
        ServerLog.open(server, LogLevel.WARNING);
        Thread.setDefaultUncaughtExceptionHandler((thread, thrown) -> crashed("thread " + thread.getName(), thrown));
        final Credentials credentials;
        try {
            settings = Settings.parse(lines);
            page.heartbeatLimit(settings.heartbeatLimitMillis());
            roles = new RoleWatch(settings, failover);
            CredentialKeeper.prepare(settings);
            credentials = Credentials.load(settings.tls(), settings.advertisedHost());
        } catch (ConfigException e) {
            rejectSettings(e.getMessage(), e.hint());
            return;
        }
        ServerLog.setThreshold(settings.logLevel());
        if (settings.isUnreachable()) {
            LOG.warn(unreachable());
        }
        if (settings.isInsecure()) {
            LOG.warn(
                    "the peer port on {} accepts connections without TLS (pgraft.allow_insecure): anyone who can reach"
                            + " it can read, change and delete the data of the cluster, and with failover run programs",
                    settings.listenHost());
        }
        // In parallel with the handshakes, because the clients of a primary can wait for this start.
        EngineThreads.daemon("pgraft-lmdb", Tables::loadLibrary).start();
        engine = new Engine(
                settings,
                credentials,
                new Host(failover, lease, server::boottimeNanos, this::changed, bell::ring, this::reportEvent));
        pauses = PauseWatch.ofThisJvm(engine.latencies());
        certificates = new CertificateWatch(credentials, failover::tlsReloadNanos);
        certificates.read(settings);
        failover.preloads(ServerValues.preloads(settings));
        metrics =
                new HttpPages(settings.metrics(), page, engine, failover, poolers, certificates, server::boottimeNanos);
        EngineThreads.daemon("pgraft-boot", this::start).start();
        if (settings.failover().enabled()) {
            EngineThreads.daemon("pgraft-programs", EngineHost::checkPrograms).start();
        }
    }

    /** Only warns, because elections need no programs. The server can have another PATH than {@code pgraft init}. */
    private static void checkPrograms() {
        try {
            SystemPrograms.problem(Program.of(SystemPrograms.check()).lines())
                    .ifPresent(problem -> LOG.warn("{}. {}", problem, SystemPrograms.HINT));
        } catch (IOException e) {
            LOG.warn("could not look for the required programs: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** The status of the engine has changed. Any thread. */
    private void changed() {
        changed = true;
        server.wakeWorker();
    }

    /**
     * Reports invalid settings and keeps the worker running, because a restart does not help until they are corrected.
     */
    private void rejectSettings(String message, String hint) {
        invalidSettings = true;
        LOG.error("{}; {}", message, hint);
        page.state(PgraftWorkerState.ERROR, sentence(message, hint));
        reportEvent(EventKind.ENGINE_FAILED, sentence(message, hint));
    }

    /** Reports an event. Any thread. */
    private void reportEvent(EventKind kind, String detail) {
        server.event(PgraftEventKind.valueOf(kind.name()).ordinal(), detail.getBytes(StandardCharsets.UTF_8));
    }

    private void start() {
        try {
            engine.start();
            started = true;
        } catch (EngineException e) {
            startFailure = e;
        }
        server.wakeWorker();
    }

    /** If memory is exhausted, allocations may fail. So the first assignment needs none. */
    private void crashed(String what, Throwable thrown) {
        // Later errors are often consequences of the first one.
        if (!mustRestart.get()) {
            crashReason = thrown instanceof OutOfMemoryError ? NO_MEMORY : CRASHED;
            try {
                crashReason = cause(what, thrown);
            } finally {
                mustRestart.set(true);
            }
        }
        LOG.error("{} crashed", what, thrown);
        server.wakeWorker();
    }

    /** The JVM throws an OutOfMemoryError also for a lack of threads or address space. A full heap is checked first. */
    private static String cause(String what, Throwable thrown) {
        // An initializer of a library can wrap the error.
        final Throwable root = Throwables.getRootCause(thrown);
        final boolean noMemory = root instanceof OutOfMemoryError;
        if (noMemory && HEAP_ERRORS.contains(String.valueOf(root.getMessage()))) {
            return NO_MEMORY;
        }
        return ProcessLimits.of(thrown)
                .map(limit -> sentence(limit.getMessage(), limit.hint()))
                .orElseGet(() -> noMemory
                        ? "the Java virtual machine ran out of memory outside of its heap: " + root.getMessage()
                                + "; raise the limit in pgraft.jvm_options"
                        : what + " crashed: " + thrown);
    }

    private static String sentence(String message, String hint) {
        return hint.isEmpty() ? message : message + ". " + hint;
    }

    PgraftTick tick() {
        final long now = server.boottimeNanos();
        // Also if the engine does not work, because a former primary must still report its new role.
        if (roles != null) {
            roles.check(now);
        }
        if (mustRestart.get()) {
            page.state(PgraftWorkerState.ERROR, crashReason);
            return PgraftTick.FAILED;
        }
        if (stopped || (engine != null && engine.mustRestart())) {
            return PgraftTick.STOPPED;
        }
        if (invalidSettings) {
            slots.takeReady((request, deadline) -> CompletableFuture.completedFuture(notRunning()));
            // New settings of the cluster are undone after a few failures. The worker runs in the data directory.
            return new Fallback(Path.of("")).isTrying() ? PgraftTick.FAILED : PgraftTick.CONTINUE;
        }
        pauses.roundStarted(now);
        failover.check(now);
        failover.queries().tick(settings, now, System.currentTimeMillis());
        if (settings.failover().enabled()) {
            startCheck.tick(settings, now);
        }
        final PgraftTick seen = checkIsDue(now) ? checkEngine(now) : PgraftTick.CONTINUE;
        if (seen == PgraftTick.CONTINUE && started && engine.failure().isEmpty()) {
            slots.takeReady(handler);
        }
        pauses.roundEnded(server.boottimeNanos());
        return seen;
    }

    /**
     * There can be thousands of rounds per second. The engine is checked only if its status changed or some time has
     * passed.
     */
    private boolean checkIsDue(long now) {
        if (!changed && now - checkedAt < CHECK_INTERVAL_NANOS && afterPublish.isEmpty()) {
            return false;
        }
        checkedAt = now;
        return true;
    }

    /** Collecting the status would use most of the CPU time of an idle worker. */
    private boolean statusIsDue(long now) {
        final long current = engine.progress();
        if (!changed && afterPublish.isEmpty() && current == progress && now - shownAt < STATUS_INTERVAL_NANOS) {
            return false;
        }
        changed = false;
        progress = current;
        shownAt = now;
        return true;
    }

    private PgraftTick checkEngine(long now) {
        final Optional<EngineException> failure =
                Optional.ofNullable(startFailure).or(() -> engine.failure());
        if (failure.isPresent()) {
            LOG.error("{}; {}", failure.get().getMessage(), failure.get().hint());
            page.state(
                    PgraftWorkerState.ERROR,
                    sentence(failure.get().getMessage(), failure.get().hint()));
            return PgraftTick.FAILED;
        }
        final Optional<String> overdue = engine.overdue();
        if (overdue.isPresent()) {
            LOG.error("the engine hangs: {}", overdue.get());
            ThreadStacks.log(LOG);
            page.state(PgraftWorkerState.ERROR, "the engine hangs: " + overdue.get());
            return PgraftTick.FAILED;
        }
        final int due = afterPublish.size();
        if (statusIsDue(now)) {
            show(now);
        }
        for (int i = 0; i < due; i++) {
            afterPublish.remove().run();
        }
        if (started) {
            metrics.open();
        }
        return PgraftTick.CONTINUE;
    }

    private static ByteBuffer notRunning() {
        return Responses.error(new Failure(
                SqlState.NOT_ACCEPTED,
                "pgraft request was not accepted",
                "The pgraft engine is not running.",
                "See pgraft_node_status() for the reason."));
    }

    private CompletableFuture<ByteBuffer> handle(ByteBuffer request, long deadline) {
        final Op op = Requests.peek(request).orElse(null);
        if (op == Op.Local.SET_DEBUG) {
            return CompletableFuture.completedFuture(setDebug(request));
        }
        final CompletableFuture<ByteBuffer> response = engine.submit(request, deadline);
        // Callers of these functions expect to see the effect in the status.
        return op instanceof Op.Local || op instanceof Op.Membership ? afterStatusUpdate(response) : response;
    }

    /** The response, delayed until the status page has been written. */
    private CompletableFuture<ByteBuffer> afterStatusUpdate(CompletableFuture<ByteBuffer> response) {
        final CompletableFuture<ByteBuffer> delayed = new CompletableFuture<>();
        response.thenAccept(result -> {
            afterPublish.add(() -> delayed.complete(result));
            server.wakeWorker();
        });
        return delayed;
    }

    private ByteBuffer setDebug(ByteBuffer request) {
        try {
            final boolean enabled = ((AdminRequest.SetDebug) Requests.decode(request)).enabled();
            ServerLog.setThreshold(enabled ? LogLevel.DEBUG : settings.logLevel());
            return Responses.success();
        } catch (PgraftException e) {
            return Responses.error(e.failure());
        }
    }

    private void show(long now) {
        final EngineStatus status = engine.status();
        final String message = message(status.phase());
        page.engine(status);
        roles.follows(engine.followedPrimary());
        final Obstacle expiring = certificates.warning(Instant.now());
        failover.certificates(certificates.first().map(Expiry::time), expiring);
        failover.secondCluster(engine.secondCluster());
        if (status.phase() == EngineStatus.Phase.WAITING) {
            failover.explain(List.of(new Obstacle(message, engine.waitHint())));
        } else if (!settings.failover().enabled()) {
            failover.explain(failover.warnings().stream()
                    .map(warning -> warning.of("this server"))
                    .toList());
        }
        if (shownPhase != status.phase() || !message.equals(shownMessage)) {
            showPhase(status.phase(), message);
            shownPhase = status.phase();
            shownMessage = message;
        }
        if (SERIAL_COLLECTOR) {
            heap.collectIfGrown();
        }
        final Runtime runtime = Runtime.getRuntime();
        page.heap(runtime.totalMemory() - runtime.freeMemory(), runtime.maxMemory());
        pauses.recordCollections();
        logLongWait(now);
    }

    /** Before there is a primary, users cannot create the extension, whose functions show the status. */
    private void logLongWait(long now) {
        final boolean waits =
                shownPhase == EngineStatus.Phase.WAITING && engine.waitReason().isPresent();
        if (waiting.isDue(waits ? shownMessage : "", now)) {
            LOG.warn("{}", (shownMessage + ". " + engine.waitHint()).strip());
        }
    }

    /** The status message for a phase. */
    private String message(EngineStatus.Phase phase) {
        return phase == EngineStatus.Phase.WAITING
                ? Stream.of(waitReason(), unreachable(), rejectedSettings)
                        .filter(text -> !text.isEmpty())
                        .collect(Collectors.joining("; "))
                : rejectedSettings;
    }

    private String waitReason() {
        return engine.waitReason().map(reason -> "the node " + reason).orElse(NOT_MEMBER);
    }

    /** Why the other members cannot reach this node, according to its settings; empty if they can. */
    private String unreachable() {
        return settings.isUnreachable()
                ? "the other members cannot reach this node at " + settings.advertisedHost() + ": it listens on "
                        + settings.listenHost() + " only, see pgraft.listen_address"
                : "";
    }

    private void showPhase(EngineStatus.Phase phase, String message) {
        switch (phase) {
            case STARTING -> {
                // The worker has already set this state, or still shows why the last start failed.
            }
            case WAITING -> page.state(PgraftWorkerState.WAITING, message);
            case RUNNING -> page.state(PgraftWorkerState.RUNNING, message);
            case STOPPING, STOPPED -> page.state(PgraftWorkerState.STOPPING, "");
        }
    }

    void reload(List<String> lines) {
        if (invalidSettings) {
            // The new settings may be valid. The worker restarts to check them.
            stopped = true;
            return;
        }
        if (engine == null) {
            return;
        }
        try {
            settings = Settings.parse(lines);
        } catch (ConfigException e) {
            rejected("no setting was applied: " + sentence(e.getMessage(), e.hint()));
            return;
        }
        ServerLog.setThreshold(settings.logLevel());
        roles.reload(settings);
        failover.queries().doctor().reloaded();
        certificates.read(settings);
        failover.preloads(ServerValues.preloads(settings));
        final Reload reload = new Reload();
        reload.apply(() -> engine.reload(settings));
        metrics.reload(settings.metrics(), reload);
        rejected(reload.errors());
    }

    /** Logs rejected settings once, and shows them in the status and the metrics until a reload succeeds. */
    private void rejected(String what) {
        if (!what.isEmpty()) {
            LOG.error(what);
        }
        rejectedSettings = what;
        metrics.settingsRefused(!what.isEmpty());
        changed();
    }

    void shutdown() {
        if (roles != null) {
            roles.stop(server.boottimeNanos());
        }
        if (engine == null || !started) {
            stopped = true;
            return;
        }
        page.state(PgraftWorkerState.STOPPING, "");
        EngineThreads.daemon("pgraft-stop", this::stop).start();
    }

    private void stop() {
        try {
            if (settings.failover().enabled()) {
                // The sessions of the server have ended, too.
                metrics.close();
                // Another server can take over only after this process has exited. The log and the store survive a
                // crash.
                engine.prepareExit();
            } else {
                engine.stop();
                metrics.close();
            }
        } finally {
            stopped = true;
            server.wakeWorker();
        }
    }
}
