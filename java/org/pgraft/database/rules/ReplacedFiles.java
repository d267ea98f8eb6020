package org.pgraft.database.rules;

import java.util.Optional;
import org.pgraft.database.rules.Promotion.Reason;
import org.pgraft.shared.postgres.WalEnd;

/**
 * Decides when the files of a server that has a new copy of the primary can be deleted. They can contain the only copy
 * of an acknowledged commit. Stateless.
 */
public final class ReplacedFiles {
    private ReplacedFiles() {}

    /**
     * Returns the end of the WAL in a server's files, before they are replaced. It is {@link WalEnd#EMPTY} if the files
     * cannot be compared with the primary, and nothing if they have no data of users.
     */
    public static Optional<WalEnd> end(FailoverState state, ServerReport server) {
        if (!state.isCopy(server)) {
            return server.userData() == ServerReport.UserData.NONE
                            && !state.origin().supersedes(server)
                    ? Optional.empty()
                    : Optional.of(WalEnd.EMPTY);
        }
        if (state.hasOwnTimeline(server)) {
            return Optional.of(WalEnd.EMPTY);
        }
        // A server that has not replayed all of its WAL can have more.
        return Optional.of(
                server.ready() ? server.end() : new WalEnd(server.end().epoch(), Long.MAX_VALUE));
    }

    /**
     * Whether files can be deleted. A server is in no quorum while its files are replaced. So the primary and its
     * quorum have all acknowledged commits that are in the files, unless an election since then has lost commits.
     *
     * @param end the end of the WAL in the files
     */
    public static boolean mayDelete(FailoverState state, WalEnd end) {
        if (state.primary() == 0 || end.epoch() < state.origin().epoch()) {
            return false;
        }
        return state.contains(end)
                || (state.knowsElectionsAfter(end.epoch())
                        && state.promotions().stream()
                                .filter(promotion -> promotion.epoch() > end.epoch())
                                .allMatch(promotion ->
                                        promotion.reason() != Reason.CREATED && promotion.lostCommits() == 0));
    }
}
