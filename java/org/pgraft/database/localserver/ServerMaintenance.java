package org.pgraft.database.localserver;

/**
 * Reloads and planned restarts of the PostgreSQL server of this node.
 *
 * <p>No method blocks. Any thread may read; each kind of request comes from one thread.
 */
public interface ServerMaintenance {
    /** Makes the server read its configuration files. */
    void reload();

    /** Whether the engine has yet to receive the settings of the last {@link #reload}. */
    boolean isReloading();

    /** A number that changes when the postmaster starts again. */
    long start();

    /** Whether a change has no effect until a restart. */
    boolean needsRestart();

    /**
     * On a primary: how much WAL a standby must replay before it restarts, so that it can lower {@code max_connections}
     * and similar limits. {@link Long#MAX_VALUE} until that is known.
     */
    long limitsWal();

    /** Sets whether the server shall restart when its poolers are ready. A primary must also be told to hand over. */
    void restart(boolean wanted);

    /** Whether the server has caught up with the configuration of the cluster since its start. */
    boolean isConfigured();

    /** Records that it has. */
    void configured();

    /** Whether a standby serves no clients, because it may have missed a change of the configuration. */
    boolean isClosed(long nowNanos);

    /** Keeps a standby closed until it is configured, but at most until a time on the boot clock. */
    void closeUntil(long nanos);

    /** Sets whether a primary admits only the sessions that create the statistics after a major upgrade. */
    void analyzing(boolean running);
}
