package org.pgraft.tool.sql;

import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;
import org.pgraft.shared.health.Finding;
import org.pgraft.tool.cli.ToolException;

/** Makes findings from the rows and the errors of a server. */
public final class Findings {
    private Findings() {}

    /** From a row of {@code pgraft_doctor()}. */
    public static Finding of(Row row) {
        final String subjects = (String) row.values().get("subjects");
        return new Finding(
                row.text("code"),
                row.text("member"),
                row.text("problem"),
                row.text("hint"),
                subjects == null ? List.of() : List.of(subjects.split(",", -1)));
    }

    /** A check has failed. */
    public static Finding failure(String subject, ToolException error) {
        return new Finding(
                Finding.CHECK_FAILED,
                null,
                "could not check " + subject + ": " + reason(error),
                Objects.requireNonNullElse(error.hint(), Finding.SEE_LOG));
    }

    /** libpq reports a failed connection as one text, which contains the detail and the hint of the server. */
    public static Finding refusal(String member, ToolException error) {
        final String hint = error.getMessage().contains("password authentication failed")
                ? "Correct the password in ~/.pgpass. If the standbys use the same role, do so on all machines."
                : Objects.requireNonNullElse(error.hint(), Finding.SEE_LOG);
        return new Finding(
                "login",
                member,
                member + " does not respond: " + reason(error),
                part("HINT", error).orElse(hint));
    }

    /** The first line of an error, and its detail. */
    public static String reason(ToolException error) {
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
}
