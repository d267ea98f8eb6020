/**
 * The command {@code doctor}. Each server checks itself with {@code sql/health.sql}. {@link Doctor} finds the servers,
 * collects their findings, and adds what only a client can see.
 */
package org.pgraft.tool.doctor;
