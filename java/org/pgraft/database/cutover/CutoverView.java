package org.pgraft.database.cutover;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.node.protocol.NamedRow;

/** The rows of {@code pgraft_cutover()} and {@code pgraft_cutover_findings()}. Stateless. */
public final class CutoverView {
    private CutoverView() {}

    /** Returns the last cutover, followed by its findings. */
    public static List<NamedRow> rows(FailoverState state, IntFunction<String> names) {
        final Cutover cutover = state.orders().cutover();
        if (cutover.id() == 0) {
            return List.of();
        }
        final int kept = cutover.phase().isOpen() && cutover.kind() == Cutover.Kind.UPGRADE
                ? cutover.roles().kept()
                : state.origin().kept();
        final List<NamedRow> rows = new ArrayList<>();
        rows.add(new NamedRow()
                .value("id", cutover.id())
                .value("kind", cutover.kind().word())
                .value("phase", cutover.phase().word())
                .text("release", cutover.option("release"))
                .value("source", names.apply(cutover.roles().source()))
                .value("kept", kept == 0 ? null : names.apply(kept))
                .text(
                        "waiting_for",
                        cutover.pending().stream().sorted().map(names::apply).collect(Collectors.joining(", ")))
                .value("expected_pause", cutover.pauseMillis() == 0 ? null : cutover.pauseMillis() + " ms"));
        for (CutoverFinding finding : cutover.findings()) {
            rows.add(new NamedRow()
                    .value("member", names.apply(finding.node()))
                    .value("level", finding.level().name().toLowerCase(Locale.ROOT))
                    .value("message", finding.message())
                    .text("hint", finding.hint())
                    .text("code", finding.code().word()));
        }
        return List.copyOf(rows);
    }
}
