/**
 * The versions of pgraft, and the error for data of a later one.
 *
 * <p>Threads: any.
 *
 * <p>Start reading at {@link org.pgraft.shared.version.Version}.
 */
package org.pgraft.shared.version;
