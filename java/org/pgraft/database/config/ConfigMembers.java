package org.pgraft.database.config;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.pgraft.node.protocol.PgraftException;

/** The members, as requests for the configuration need them. Implementations are thread-safe. */
public interface ConfigMembers {
    /** A member, and whether it responds to the leader. */
    record Member(int node, String name, boolean running) {}

    /** Asks the leader, and blocks until it answers. */
    List<Member> all(long timeoutNanos) throws PgraftException;

    /** Calls {@link ConfigKeeper#answer} on a member. Without an answer, the response is "not accepted". */
    CompletableFuture<ByteBuffer> ask(int node, ByteBuffer question, long timeoutNanos);
}
