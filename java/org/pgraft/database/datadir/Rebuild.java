package org.pgraft.database.datadir;

import java.util.Optional;
import java.util.OptionalLong;
import org.pgraft.database.condition.Condition;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.ReplacedFiles;
import org.pgraft.shared.postgres.WalEnd;

/** How failover rewinds or replaces the data of this server. One thread at a time calls the methods; none blocks. */
public interface Rebuild {
    /**
     * Prepares the removal of the WAL that the primary does not have. It runs at the next restart. If it has failed
     * before, the server takes a copy instead.
     *
     * @param primary connection string of the primary
     * @param end end of the server's WAL
     * @return true if the server must restart now
     */
    boolean rewind(String primary, WalEnd end, FailoverState current);

    /**
     * Starts or continues a copy of the primary, while the server runs.
     *
     * @param primary connection string of the primary
     * @param end see {@link ReplacedFiles#end}
     * @return true if the copy is complete and the server must restart now to use it
     */
    boolean copy(String primary, Optional<WalEnd> end, FailoverState current);

    /**
     * Counts the commits that the primary does not have, before they are removed.
     *
     * @param fork where the primary's timeline forked
     * @param end end of this server's WAL
     * @return the number, or {@link Promotion#UNCOUNTABLE}; empty until it is known
     */
    OptionalLong lostCommits(WalEnd fork, WalEnd end);

    /**
     * Ends a rebuild, because this server becomes the primary.
     *
     * @return true if the next start of the server changes no files
     */
    boolean cancel();

    /** Whether the server runs with a new copy and has not yet streamed from the primary. */
    boolean copied();

    /**
     * Called when the server streams from the primary. Replaced files are deleted if {@link ReplacedFiles} permits it.
     */
    void following(FailoverState current);

    /** What is being done, or has failed; empty if nothing. */
    Optional<Condition> progress();
}
