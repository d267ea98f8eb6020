/**
 * The metrics page for Prometheus, the health checks for load balancers, and the status page for people. This package
 * also watches the expiry of certificates, for a metric and a warning.
 *
 * <p>Threads: the worker's main thread opens the port and reloads the settings. One thread serves the connections and
 * the health checks, and a pool the other pages.
 *
 * <p>Start reading at {@link org.pgraft.worker.http.HttpPages} for the content, and at
 * {@link org.pgraft.worker.http.MetricsServer} for the port.
 */
package org.pgraft.worker.http;
