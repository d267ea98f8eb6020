package org.pgraft.cutover.work;

import java.util.List;
import org.pgraft.failover.Finding;
import org.pgraft.failover.NewData;

/**
 * What a task has found and made. Immutable.
 *
 * @param mustConvert whether only this server can be the source
 * @param pauseMillis the expected pause; 0 if unknown
 */
public record Result(List<Finding> findings, boolean mustConvert, long pauseMillis, NewData data) {
    public boolean hasFailed() {
        return findings.stream().anyMatch(Finding::isError);
    }
}
