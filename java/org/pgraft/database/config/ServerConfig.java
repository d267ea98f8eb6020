package org.pgraft.database.config;

import java.util.Optional;
import org.pgraft.database.rules.ServerReport;

/** How failover makes this server use the configuration of the cluster. No method blocks. */
public interface ServerConfig {
    /**
     * The result of the last attempt.
     *
     * @param restart id of the rolling restart for which the start was tried; 0 for none
     * @param error why the server does not use this version completely, or would not start; empty if it does
     * @param written whether this engine has changed a file
     */
    record Outcome(long version, long restart, String error, boolean written) {}

    /** Sets what to call when {@link #follow} is due. */
    void onChange(Runnable requestRound);

    /** Whether the cluster has a configuration. */
    boolean exists();

    /** Whether the server cannot use it. */
    boolean hasFailed();

    /** Whether the server delays its replay. */
    boolean isDelayed();

    /**
     * Begins the work that is due. Returns the result for the stored version, as soon as there is one.
     *
     * @param restart id of the rolling restart that waits for this server, or 0. Settings that have failed then get
     *     another chance
     * @param first whether this is the first primary of the cluster
     */
    Optional<Outcome> follow(ServerReport own, long restart, boolean first);
}
