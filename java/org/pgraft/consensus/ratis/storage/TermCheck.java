package org.pgraft.consensus.ratis.storage;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.pgraft.node.runtime.DiskError;
import org.pgraft.node.runtime.EngineException;

/**
 * Detects that Ratis cannot write its term or vote.
 *
 * <p>Works around Ratis 3.3.1: a failed write ends the election with a log message only, and the node never starts
 * another one. Observed in {@code DiskFailureTest}: the node kept running without participating. Remove this class when
 * Ratis reports the error or tries again.
 *
 * <p>One thread calls {@link #check} regularly while the group is open.
 */
public final class TermCheck {
    /** Number of failed checks that a slow disk may cause. */
    private static final int FAILED_CHECKS_MAX = 10;

    private final DurableVotes votes;
    private final LongSupplier currentTerm;
    private final Path directory;
    private int failedChecks;

    /**
     * @param currentTerm the term in memory, 0 if no group is open
     * @param directory the engine's directory, for messages
     */
    public TermCheck(DurableVotes votes, LongSupplier currentTerm, Path directory) {
        this.votes = votes;
        this.currentTerm = currentTerm;
        this.directory = directory;
    }

    /** Returns an error if the stored term has been missing, unreadable or too low for many checks in a row. */
    public Optional<EngineException> check() {
        final long term = currentTerm.getAsLong();
        if (term == 0) {
            return Optional.empty();
        }
        IOException unreadable = null;
        boolean behind;
        try {
            behind = votes.storedTerm() < term;
        } catch (IOException e) {
            behind = true;
            unreadable = e;
        }
        failedChecks = behind ? failedChecks + 1 : 0;
        return failedChecks > FAILED_CHECKS_MAX ? Optional.of(failure(term, unreadable)) : Optional.empty();
    }

    private EngineException failure(long term, IOException unreadable) {
        return unreadable == null
                ? couldNotWrite(term, null)
                : DiskError.of(unreadable, directory).orElseGet(() -> couldNotWrite(term, unreadable));
    }

    private EngineException couldNotWrite(long term, IOException cause) {
        return new EngineException(
                "could not write term " + term + " to directory \"" + directory + "\"",
                "Check the free space of the file system, and look for disk errors in the kernel log. The node"
                        + " restarts automatically.",
                cause);
    }
}
