package org.pgraft.consensus.ratis;

import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.apache.ratis.metrics.LongCounter;
import org.apache.ratis.metrics.MetricRegistries;
import org.apache.ratis.metrics.MetricRegistryInfo;
import org.apache.ratis.metrics.RatisMetricRegistry;
import org.apache.ratis.metrics.Timekeeper;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.server.metrics.SegmentedRaftLogMetrics;
import org.apache.ratis.util.TimeDuration;

/**
 * Receives the metrics of Ratis, and forwards only the duration of each fsync of the log. All other metrics of Ratis
 * are discarded, because each would cost memory for samples and a management bean. Ratis loads this class through the
 * service loader and keeps one instance.
 *
 * <p>Thread-safe. Observers run on the threads of Ratis and must not block.
 */
public final class RaftMetrics extends MetricRegistries {
    private static final Timekeeper.Context UNTIMED = () -> 0;
    private static final LongCounter UNCOUNTED = new LongCounter() {
        @Override
        public void inc(long n) {
            // not used
        }

        @Override
        public void dec(long n) {
            // not used
        }

        @Override
        public long getCount() {
            return 0;
        }
    };

    /** Observers by the name that Ratis gives to the log. */
    private final Map<String, LongConsumer> fsyncs = new ConcurrentHashMap<>();

    /**
     * Registers an observer of the fsyncs of a member's log.
     *
     * @param nanos receives the duration of each fsync
     * @throws IllegalStateException if another library provides the metrics service of Ratis
     */
    static void observeFsync(RaftGroupMemberId member, LongConsumer nanos) {
        installed().fsyncs.put(member.toString(), nanos);
    }

    /** Removes the observer of a member. */
    static void forget(RaftGroupMemberId member) {
        installed().fsyncs.remove(member.toString());
    }

    private static RaftMetrics installed() {
        if (MetricRegistries.global() instanceof RaftMetrics metrics) {
            return metrics;
        }
        throw new IllegalStateException("Ratis uses another metrics implementation: "
                + MetricRegistries.global().getClass().getName());
    }

    @Override
    public RatisMetricRegistry create(MetricRegistryInfo info) {
        return new Registry(info);
    }

    @Override
    public boolean remove(MetricRegistryInfo info) {
        return false;
    }

    @Override
    public Optional<RatisMetricRegistry> get(MetricRegistryInfo info) {
        return Optional.empty();
    }

    @Override
    public Set<MetricRegistryInfo> getMetricRegistryInfos() {
        return Set.of();
    }

    @Override
    public Collection<RatisMetricRegistry> getMetricRegistries() {
        return Set.of();
    }

    @Override
    public void clear() {
        fsyncs.clear();
    }

    @Override
    public void addReporterRegistration(Consumer<RatisMetricRegistry> start, Consumer<RatisMetricRegistry> stop) {
        throw new UnsupportedOperationException("pgraft has its own metrics page");
    }

    @Override
    public void enableJmxReporter() {
        throw new UnsupportedOperationException("pgraft has its own metrics page");
    }

    @Override
    public void enableConsoleReporter(TimeDuration rate) {
        throw new UnsupportedOperationException("pgraft has its own metrics page");
    }

    /** The metrics of one component of Ratis. */
    private final class Registry implements RatisMetricRegistry {
        private final MetricRegistryInfo info;

        Registry(MetricRegistryInfo info) {
            this.info = info;
        }

        @Override
        public Timekeeper timer(String name) {
            return name.equals(SegmentedRaftLogMetrics.RAFT_LOG_SYNC_TIME) ? this::timeFsync : () -> UNTIMED;
        }

        private Timekeeper.Context timeFsync() {
            final long begin = System.nanoTime();
            return () -> {
                final long nanos = System.nanoTime() - begin;
                final LongConsumer observer = fsyncs.get(info.getPrefix());
                if (observer != null) {
                    observer.accept(nanos);
                }
                return nanos;
            };
        }

        @Override
        public LongCounter counter(String name) {
            return UNCOUNTED;
        }

        @Override
        public boolean remove(String name) {
            return false;
        }

        @Override
        public <T> void gauge(String name, Supplier<Supplier<T>> value) {
            // not used
        }

        @Override
        public MetricRegistryInfo getMetricRegistryInfo() {
            return info;
        }
    }
}
