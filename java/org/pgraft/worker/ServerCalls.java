package org.pgraft.worker;

/** Functions of the server that the engine calls. Any thread may call them. They return at once and never throw. */
interface ServerCalls {
    /** Starts the next round of {@link Worker#tick} now. */
    void wakeWorker();

    /**
     * Wakes a session.
     *
     * @param procno its index in PostgreSQL's process array, from its slot
     */
    void wakeSession(int procno);

    /**
     * Queues a message for the server log. If the queue is full, the message is dropped and counted.
     *
     * @param level a {@code PgraftLogLevel} of {@code native/shmem/log_ring.h}
     */
    void log(int level, byte[] utf8);

    /**
     * Queues an event. If the queue is full, the event is dropped and its id is skipped.
     *
     * @param kind a {@code PgraftEventKind} of {@code native/shmem/events.h}
     * @param utf8 the detail of the event
     */
    void event(int kind, byte[] utf8);

    /** Nanoseconds on {@code CLOCK_BOOTTIME}, which continues while the machine is suspended. */
    long boottimeNanos();
}
