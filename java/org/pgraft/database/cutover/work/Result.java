package org.pgraft.database.cutover.work;

import java.util.List;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.NewData;

/**
 * What a task has found and made. Immutable.
 *
 * @param mustConvert whether only this server can be the source
 * @param pauseMillis the expected pause; 0 if unknown
 */
public record Result(List<CutoverFinding> findings, boolean mustConvert, long pauseMillis, NewData data) {
    public boolean hasFailed() {
        return findings.stream().anyMatch(CutoverFinding::isError);
    }
}
