/**
 * The content of the HTTP pages: metrics, health checks and the data of the status page. {@link org.pgraft.metrics}
 * serves them. This package also watches the expiry of certificates, for a metric and a warning.
 *
 * <p>Uses {@code shmem}, {@code engine}, {@code metrics}, {@code tls} and the packages below them.
 *
 * <p>Threads: the worker's main thread opens the port and reloads the settings. The threads of the metrics server
 * compute the content.
 *
 * <p>Start reading at {@link org.pgraft.monitoring.HttpPages}.
 */
package org.pgraft.monitoring;
