package org.pgraft.consensus.ratis;

import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import javax.management.ObjectName;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.AwaitForSignal;
import org.apache.ratis.util.JmxRegister;
import org.apache.ratis.util.JvmPauseMonitor;
import org.apache.ratis.util.Timestamp;

/**
 * The private methods and fields of Ratis 3.3.1 that pgraft uses. Most callers explain why they need them.
 *
 * <p>All are looked up when the class is loaded. So a version of Ratis that lacks one fails at the start, and not
 * during an election.
 *
 * <p>Stateless. The callers hold the locks that Ratis needs.
 */
final class RatisInternals {
    private static final String IMPL = "org.apache.ratis.server.impl.";
    private static final String MEMBER = IMPL + "RaftServerImpl";
    private static final String LOG = "org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog";

    private static final Method CHANGE_TO_CANDIDATE = method(MEMBER, "changeToCandidate", boolean.class);
    private static final Method GET_ROLE = method(MEMBER, "getRole");
    private static final Method SET_ROLE = method(MEMBER, "setRole", RaftPeerRole.class, Object.class);
    private static final Method GET_FOLLOWER_STATE = method(IMPL + "RoleInfo", "getFollowerState");
    private static final Method CATCH_UP = method(IMPL + "FollowerInfoImpl", "catchUp");
    private static final Method ADD_CONFIGURATION = method(IMPL + "ServerState", "setRaftConf", LogEntryProto.class);
    private static final Field LAST_MESSAGE = field(IMPL + "FollowerState", "lastRpcTime");
    private static final Field SENDERS = field(IMPL + "LeaderStateImpl", "senders");
    private static final Field APPENDERS = field(IMPL + "LeaderStateImpl$SenderList", "senders");
    private static final Field EXECUTOR = field(MEMBER, "serverExecutor");
    private static final Field STATE = field(MEMBER, "state");
    private static final Field UPDATER = field(IMPL + "ServerState", "stateMachineUpdater");
    private static final Field APPLY_SIGNAL = field(IMPL + "StateMachineUpdater", "awaitForSignal");
    private static final Field PROPERTIES = field(MEMBER, "divisionProperties");
    private static final Field FIRST_ELECTION = field(MEMBER, "firstElectionSinceStartup");
    private static final Field PAUSE_MONITOR = field(IMPL + "RaftServerProxy", "pauseMonitor");
    private static final Field BEAN = field(MEMBER, "jmxAdapter");
    private static final Field BEAN_NAME = field(JmxRegister.class.getName(), "registeredName");
    private static final Field LOG_WRITER = field(LOG, "fileLogWorker");
    private static final Field WRITE_BUFFER = field(LOG + "Worker", "writeBuffer");
    private static final Field ZEROS = field(LOG + "OutputStream", "FILL");

    private RatisInternals() {}

    /**
     * Starts an election with a pre-vote. The public method, for leadership transfers, skips the pre-vote.
     *
     * @throws IllegalStateException if Ratis refuses it
     */
    static void startElection(RaftServer.Division member) {
        call(CHANGE_TO_CANDIDATE, member, false);
    }

    static void setRole(RaftServer.Division member, RaftPeerRole role) {
        call(SET_ROLE, member, role, "its configuration");
    }

    /** Adds the configuration of an entry of the log. The one with the highest index counts. */
    static void addConfiguration(RaftServer.Division member, LogEntryProto entry) {
        call(ADD_CONFIGURATION, get(STATE, member), entry);
    }

    /** Sets the time of the leader's last message. Returns false if the member is no follower. */
    static boolean setLastMessage(RaftServer.Division member, Timestamp time) {
        final Optional<?> follower = (Optional<?>) call(GET_FOLLOWER_STATE, call(GET_ROLE, member));
        follower.ifPresent(state -> set(LAST_MESSAGE, state, time));
        return follower.isPresent();
    }

    static void endCatchUp(FollowerInfo follower) {
        call(CATCH_UP, follower);
    }

    /** Removes the appender for a follower from a leader, without stopping it. Nothing happens if there is none. */
    static void removeAppender(LeaderState leader, RaftPeerId follower) {
        ((List<?>) get(APPENDERS, get(SENDERS, leader)))
                .removeIf(appender -> ((LogAppender) appender).getFollowerId().equals(follower));
    }

    /** Replaces the thread pool for the messages of other members. */
    static void wrapExecutor(RaftServer.Division member, UnaryOperator<ExecutorService> wrapper) {
        set(EXECUTOR, member, wrapper.apply((ExecutorService) get(EXECUTOR, member)));
    }

    /** Replaces the signal for which the apply thread waits, and returns the previous one. */
    static AwaitForSignal replaceApplySignal(RaftServer.Division member, AwaitForSignal signal) {
        final Object updater = ((Supplier<?>) get(UPDATER, get(STATE, member))).get();
        final AwaitForSignal previous = (AwaitForSignal) get(APPLY_SIGNAL, updater);
        set(APPLY_SIGNAL, updater, signal);
        return previous;
    }

    /**
     * Whether Ratis closes the state machine after an error of the apply thread. Only then does it do so within
     * {@code StateMachineUpdater.stopAndJoin}. {@code DiskFailureTest} covers it.
     */
    static boolean isClosingAfterApplyError() {
        for (StackTraceElement caller : Thread.currentThread().getStackTrace()) {
            if (caller.getMethodName().equals("stopAndJoin")) {
                return true;
            }
        }
        return false;
    }

    /** Replaces the timeouts, also for the first election, for which Ratis would use others. */
    static void setProperties(RaftServer.Division member, DivisionProperties properties) {
        set(PROPERTIES, member, properties);
        ((AtomicBoolean) get(FIRST_ELECTION, member)).set(false);
    }

    /**
     * Stops the thread of Ratis that detects pauses of this process. The server must have started. Blocks until the
     * thread has ended, which it does at once.
     *
     * <p>Works around Ratis 3.3.1: {@code JvmPauseMonitor} reads the statistics of the garbage collectors at least
     * every 300 ms, with any configuration. In an idle cluster, this was a fifteenth of the CPU time. Remove this
     * method when the monitor can be disabled.
     *
     * <p>After a pause of two election timeouts, the monitor would make a leader step down, and after a minute, it
     * would close the server. pgraft does not need this. The lease of the leader has expired, and cannot be renewed if
     * there is another leader. The old leader steps down after the first message with the new term.
     */
    static void stopPauseMonitor(RaftServer server) {
        ((JvmPauseMonitor) get(PAUSE_MONITOR, server)).stop();
    }

    /**
     * Starts Ratis without JMX. Meanwhile, the bean of the member seems to be registered already.
     *
     * <p>Works around Ratis 3.3.1: each member registers a bean, which pgraft does not use. That loads several hundred
     * classes while the clients of a primary can wait for the start. Remove this method when Ratis has a setting for
     * it.
     */
    static void startWithoutJmx(RaftServer server, RaftServer.Division member) throws IOException {
        set(BEAN_NAME, get(BEAN, member), ObjectName.WILDCARD);
        try {
            server.start();
        } finally {
            set(BEAN_NAME, get(BEAN, member), null);
        }
    }

    /** The buffer in which the writer thread collects entries for the open segment. */
    static ByteBuffer writeBuffer(RaftLog log) {
        return (ByteBuffer) get(WRITE_BUFFER, get(LOG_WRITER, log));
    }

    /** The read-only buffer with which all logs extend their segments. */
    static ByteBuffer zeros() {
        return (ByteBuffer) get(ZEROS, null);
    }

    private static Method method(String owner, String name, Class<?>... parameters) {
        try {
            final Method method = Class.forName(owner).getDeclaredMethod(name, parameters);
            method.setAccessible(true);
            return method;
        } catch (ReflectiveOperationException e) {
            throw failure(name, e);
        }
    }

    private static Field field(String owner, String name) {
        try {
            final Field field = Class.forName(owner).getDeclaredField(name);
            field.setAccessible(true);
            return field;
        } catch (ReflectiveOperationException e) {
            throw failure(name, e);
        }
    }

    private static Object call(Method method, Object owner, Object... arguments) {
        try {
            return method.invoke(owner, arguments);
        } catch (ReflectiveOperationException e) {
            throw failure(method.getName(), e);
        }
    }

    private static Object get(Field field, Object owner) {
        try {
            return field.get(owner);
        } catch (IllegalAccessException e) {
            throw failure(field.getName(), e);
        }
    }

    private static void set(Field field, Object owner, Object value) {
        try {
            field.set(owner, value);
        } catch (IllegalAccessException e) {
            throw failure(field.getName(), e);
        }
    }

    private static IllegalStateException failure(String name, ReflectiveOperationException cause) {
        return new IllegalStateException("could not use " + name + " of Ratis", cause);
    }
}
