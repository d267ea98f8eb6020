package org.pgraft.database.upgrade;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Set;
import org.pgraft.node.runtime.NodeLabels;

/** Reads the {@link CatalogFile} of other members. */
public interface CatalogSource {
    /** The node ids of all members. */
    Set<Integer> members();

    /** Their names, for messages. */
    NodeLabels labels();

    /** Returns the next bytes from an offset on; none at the end. Blocks. */
    ByteBuffer read(int node, long cutover, long offset) throws IOException, InterruptedException;
}
