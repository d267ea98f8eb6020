/**
 * The commands {@code pgraft monitoring}. They change {@code pgraft.monitoring_port} for the cluster, and read the
 * metrics as Prometheus does ({@link Endpoints}).
 */
package org.pgraft.tool.monitoring;
