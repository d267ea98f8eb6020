/** {@code pgraft config}. Other commands change the configuration of the cluster through {@link ClusterConfig}. */
package org.pgraft.tool.config;
