package org.pgraft.database.restore;

import java.nio.file.Path;
import java.util.Map;
import org.pgraft.database.datadir.TablespaceMapping;

/**
 * Where the tablespaces of a backup belong on this machine.
 *
 * @param known the locations of those that still exist, by object id
 * @param mapping for the others, in the format of {@code pgraft.tablespace_mapping}
 */
record Locations(Map<String, Path> known, String mapping) {
    /** @param recorded the directory that the backup names */
    Path of(String id, Path recorded) {
        return known.getOrDefault(id, TablespaceMapping.parse(mapping).map(recorded));
    }
}
