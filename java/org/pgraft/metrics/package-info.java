/**
 * The metrics page for Prometheus, the health check pages for load balancers, and the status page for people.
 *
 * <p>Uses no other package.
 *
 * <p>Threads: one for the connections and the health checks, and a pool for the other pages. Latencies are counted on
 * any thread.
 *
 * <p>Start reading at {@link org.pgraft.metrics.MetricsServer}.
 */
package org.pgraft.metrics;
