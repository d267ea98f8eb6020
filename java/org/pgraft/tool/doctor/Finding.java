package org.pgraft.tool.doctor;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.sql.Row;

/**
 * A result of a check. Its components are the fields in JSON.
 *
 * @param member the member concerned; null if there is no single one
 * @param hint what to do; null for a note, which does not change the exit status
 * @param code for programs, as in {@code pgraft_doctor()}; can be null
 * @param subjects what the code refers to
 */
record Finding(String member, String problem, String hint, String code, List<String> subjects) {
    static final String SEE_LOG = "See the server log.";

    Finding(String member, String problem, String hint) {
        this(member, problem, hint, null, List.of());
    }

    static Finding on(String member, String problem, String hint) {
        return new Finding(member, member + ": " + problem, hint);
    }

    static Finding of(Row row) {
        // The checks of a witness have no such column.
        final String code = (String) row.values().get("code");
        return new Finding(
                row.text("member"),
                row.text("problem"),
                row.text("hint"),
                code,
                code == null ? List.of() : List.of(row.text("subjects").split(",", -1)));
    }

    static Finding notChecked(String member, String reason) {
        return new Finding(
                member,
                member + " was not checked: " + reason + ". Run pgraft doctor on its machine, or add a --dsn for it.",
                null);
    }

    static Finding failure(String subject, ToolException error) {
        return new Finding(
                null,
                "could not check " + subject + ": " + reason(error),
                Objects.requireNonNullElse(error.hint(), SEE_LOG));
    }

    /** libpq reports a failed connection as one text, which contains the detail and the hint of the server. */
    static Finding refusal(String member, ToolException error) {
        final String hint = error.getMessage().contains("password authentication failed")
                ? "Correct the password in ~/.pgpass. If the standbys use the same role, do so on all machines."
                : Objects.requireNonNullElse(error.hint(), SEE_LOG);
        return new Finding(
                member,
                member + " does not respond: " + reason(error),
                part("HINT", error).orElse(hint));
    }

    static String reason(ToolException error) {
        return error.getMessage().lines().findFirst().orElse("").replaceFirst(".* failed: ", "")
                + part("DETAIL", error)
                        .or(() -> Optional.ofNullable(error.detail()))
                        .map(detail -> " (" + detail + ")")
                        .orElse("");
    }

    private static Optional<String> part(String label, ToolException error) {
        return Pattern.compile("(?m)^" + label + ": *(.*)")
                .matcher(error.getMessage())
                .results()
                .map(line -> line.group(1))
                .findFirst();
    }

    boolean isNote() {
        return hint == null;
    }

    /** Several servers report the same finding, but at different moments. So numbers such as a progress can differ. */
    List<String> identity() {
        return Arrays.asList(member, member == null ? problem : problem.replaceAll(" \\d+\\b", " "), hint);
    }
}
