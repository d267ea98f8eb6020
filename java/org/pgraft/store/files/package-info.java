/**
 * The directory of the store: its generations, and snapshots.
 *
 * <p>Threads: one thread at a time opens or replaces the store. Snapshots are written on a separate thread. All
 * operations block on the disk.
 *
 * <p>Start reading at {@link org.pgraft.store.files.StoreDirectory}.
 */
package org.pgraft.store.files;
