package org.pgraft.node.runtime;

/**
 * Receives the events of the engine. In the server, {@code pgraft.events} shows them.
 *
 * <p>Called on any thread, also while the caller holds locks. Implementations must not block or throw.
 */
@FunctionalInterface
public interface EventSink {
    /** @param detail description of the event; cut after 487 bytes of UTF-8 */
    void report(EventKind kind, String detail);
}
