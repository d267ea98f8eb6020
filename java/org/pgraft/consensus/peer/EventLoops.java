package org.pgraft.consensus.peer;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadFactory;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.apache.ratis.thirdparty.io.netty.channel.EventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.Epoll;
import org.apache.ratis.thirdparty.io.netty.channel.epoll.EpollEventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.channel.nio.NioEventLoopGroup;
import org.apache.ratis.thirdparty.io.netty.util.concurrent.DefaultThreadFactory;

/**
 * Checks that the network threads are alive. If an error ends such a thread, Netty logs it, but does not start another
 * one. The node would then accept no connections, or not serve some of them, without any error.
 *
 * <p>Ratis and gRPC do not expose these threads, so they are identified by name. Those of the Ratis server
 * ({@code 1-server-workers--thread1}) and of the log's transport live as long as the server. The threads of gRPC belong
 * to a group ({@code grpc-default-worker-ELG-3-1} is the first thread of the third group). An unused group ends as a
 * whole. So a thread has failed if it has ended while others of its group are alive. The threads are listed only after
 * another one has started, because an idle engine calls this class several times per second.
 *
 * <p>Not thread-safe; called on the worker's main thread.
 */
public final class EventLoops implements BooleanSupplier {
    private static final Pattern SERVER_THREAD = Pattern.compile("-(boss|server-workers|client-workers|log)-.*thread");
    private static final String GROUP_THREAD = "-ELG-";

    /** Allows for threads that start while they are counted. */
    private static final int SPARE = 16;

    /** Starts one network thread, of the same type as those of gRPC and Ratis. */
    public static EventLoopGroup start(String name) {
        final ThreadFactory threads = new DefaultThreadFactory(name, true);
        return Epoll.isAvailable() ? new EpollEventLoopGroup(1, threads) : new NioEventLoopGroup(1, threads);
    }

    private final ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    private final Set<Thread> serverThreads = new HashSet<>();
    private final Map<Thread, String> groupThreads = new HashMap<>();
    private long startedThreads;

    @Override
    public boolean getAsBoolean() {
        final long started = threads.getTotalStartedThreadCount();
        if (started != startedThreads) {
            startedThreads = started;
            find();
        }
        if (!areAlive(groupThreads.keySet())) {
            removeEndedGroups();
        }
        return areAlive(serverThreads) && areAlive(groupThreads.keySet());
    }

    private static boolean areAlive(Set<Thread> threads) {
        for (Thread thread : threads) {
            if (!thread.isAlive()) {
                return false;
            }
        }
        return true;
    }

    private void removeEndedGroups() {
        final Set<String> activeGroups = new HashSet<>();
        groupThreads.forEach((thread, group) -> {
            if (thread.isAlive()) {
                activeGroups.add(group);
            }
        });
        groupThreads.values().retainAll(activeGroups);
    }

    private void find() {
        for (Thread thread : all()) {
            final String name = thread.getName();
            if (SERVER_THREAD.matcher(name).find()) {
                serverThreads.add(thread);
            } else if (name.contains(GROUP_THREAD)) {
                groupThreads.putIfAbsent(thread, name.substring(0, name.lastIndexOf('-')));
            }
        }
    }

    private static Thread[] all() {
        ThreadGroup root = Thread.currentThread().getThreadGroup();
        while (root.getParent() != null) {
            root = root.getParent();
        }
        // activeCount() is an estimate. Threads that start meanwhile are found by the next check.
        final Thread[] threads = new Thread[root.activeCount() + SPARE];
        return Arrays.copyOf(threads, root.enumerate(threads));
    }
}
