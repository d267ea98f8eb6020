package org.pgraft.shared.health;

import java.util.Arrays;
import java.util.List;

/**
 * A result of a health check, as a row of {@code pgraft_doctor()}. Its components are the fields in JSON.
 *
 * @param code the kind of finding, for programs; {@code docs/reference/metrics.md} lists them
 * @param member the member concerned; null if there is no single one
 * @param hint what to do; null for a note
 * @param subjects what the code refers to
 */
public record Finding(String code, String member, String problem, String hint, List<String> subjects) {
    /** The code if a check has no result. */
    public static final String CHECK_FAILED = "check_failed";

    /** The hint if there is no better one. */
    public static final String SEE_LOG = "See the server log.";

    public Finding(String code, String member, String problem, String hint) {
        this(code, member, problem, hint, List.of());
    }

    /** A finding whose text begins with the member. */
    public static Finding on(String code, String member, String problem, String hint) {
        return new Finding(code, member, member + ": " + problem, hint);
    }

    /** Whether there is nothing to do. */
    public boolean isNote() {
        return hint == null;
    }

    /** "problem" or "note". */
    public String severity() {
        return isNote() ? "note" : "problem";
    }

    /** The same finding can be reported at different moments. So numbers such as a progress can differ. */
    public List<String> identity() {
        return Arrays.asList(member, member == null ? problem : problem.replaceAll(" \\d+\\b", " "), hint);
    }
}
