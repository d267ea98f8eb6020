package org.pgraft.tool.cluster;

import java.util.List;
import org.pgraft.tool.sql.Session;

/** The row of {@code pgraft_cutover()}: the last upgrade, restore or rollback. NULL is null. */
public record CutoverState(
        long id,
        String kind,
        String phase,
        Long release,
        String source,
        String kept,
        String waitingFor,
        Long pauseMillis) {
    /** The phases of a cutover that succeeds, in their order. */
    public static final List<String> PHASES = List.of(
            "checking", "preparing", "prepared", "flushing", "converting", "linking", "starting", "finishing", "done");

    private static final CutoverState NONE = new CutoverState(0, "", "", null, null, null, null, null);

    /** Fails without a leader. */
    public static CutoverState read(Session session) {
        return session
                .rows("SELECT *, (1000 * extract(epoch FROM expected_pause))::bigint AS ms FROM pgraft_cutover()")
                .stream()
                .map(row -> new CutoverState(
                        row.number("id"),
                        row.text("kind"),
                        row.text("phase"),
                        (Long) row.values().get("release"),
                        row.text("source"),
                        row.text("kept"),
                        row.text("waiting_for"),
                        (Long) row.values().get("ms")))
                .findFirst()
                .orElse(NONE);
    }

    public boolean is(String wanted) {
        return phase.equals(wanted);
    }

    /** False if it is abandoned. */
    public boolean hasReached(String wanted) {
        return PHASES.indexOf(phase) >= PHASES.indexOf(wanted);
    }

    public boolean isInProgress() {
        return PHASES.contains(phase) && !is("done");
    }

    /** Whether it is in progress, and not committed. */
    public boolean isOpen() {
        return isInProgress() && !hasReached("starting");
    }

    public boolean isAbandoned() {
        return is("canceled") || is("failed");
    }

    /** The command that is responsible for it. */
    public String command() {
        return kind.equals("restore") ? "pgraft restore" : "pgraft upgrade";
    }
}
