/**
 * The protobuf messages of failover, membership and the leader lease. The build generates the classes from the
 * {@code .proto} files in this folder. Other packages use them only to encode and decode their own records.
 *
 * <p>Threads: any. Messages are immutable; one thread uses a builder.
 *
 * <p>Start reading at {@code peer.proto}.
 */
package org.pgraft.node.proto;
