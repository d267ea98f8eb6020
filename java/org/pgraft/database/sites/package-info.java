/**
 * The rules for sites, as pure functions: which members vote, and how another site takes over as planned.
 *
 * <p>Start with {@link org.pgraft.database.sites.VoteDecision}. It also gives new members their votes in a cluster
 * without sites.
 */
package org.pgraft.database.sites;
