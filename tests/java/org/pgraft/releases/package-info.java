/** Upgrades between real releases of PostgreSQL, with Debian's packages and systemd; see {@code tests/releases}. */
package org.pgraft.releases;
