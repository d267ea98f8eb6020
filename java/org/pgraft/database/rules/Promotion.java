package org.pgraft.database.rules;

import java.util.Locale;
import org.pgraft.shared.postgres.WalEnd;

/**
 * The start of an epoch: a server was elected as the primary.
 *
 * @param epoch the epoch, which is also the number of the primary's timeline
 * @param node id of the primary
 * @param start end of the log that the new timeline continues
 * @param atMillis time of the election, in milliseconds since 1970, by the clock of the leader
 * @param reason why a primary was elected
 * @param outageMillis how long no primary had a lease before it; {@link #UNKNOWN} until the new primary admits clients,
 *     {@link #UNMEASURED} if the leader did not know the last one
 * @param lostCommits number of commits that only the last primary has; {@link #UNKNOWN} until it returns,
 *     {@link #UNCOUNTABLE} if its WAL cannot be read
 * @param noticed for {@link Reason#OUTDATED}: the end of a primary's WAL after it had learned of this reason; 0 until
 *     that is recorded
 */
public record Promotion(
        long epoch,
        int node,
        WalEnd start,
        long atMillis,
        Reason reason,
        long outageMillis,
        long lostCommits,
        long noticed) {
    /** The duration or number is not known. */
    public static final long UNKNOWN = -1;

    /** The lost commits will never be known. */
    public static final long UNCOUNTABLE = -2;

    /** The duration will never be known. */
    public static final long UNMEASURED = -2;

    /** Why a primary was elected. */
    public enum Reason {
        /** The first primary of the cluster. */
        CREATED,
        /** The primary lease has expired. */
        LOST,
        /** The primary has restarted. */
        RESTARTED,
        /** The primary was shut down. */
        SHUT_DOWN,
        /** An operator has requested another primary. */
        SWITCHOVER,
        /** An operator has accepted the loss of commits. */
        FORCED,
        /** The primary could not be used by clients, although it responded to the other members. */
        UNUSABLE,
        /** After the election, a member has shown that the files of a server had gone back in time. */
        OUTDATED,
        /** The first primary after a major upgrade. */
        UPGRADED,
        /** The first primary after a restore or a rollback. */
        RESTORED;

        /** The name that operators see. */
        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The result of an election. */
    public Promotion(
            long epoch, int node, WalEnd start, long atMillis, Reason reason, long outageMillis, long lostCommits) {
        this(epoch, node, start, atMillis, reason, outageMillis, lostCommits, 0);
    }

    /** Whether the server has become the primary, and has admitted clients. */
    public boolean hasServed() {
        return outageMillis != UNKNOWN;
    }

    /** Whether the winner can lack commits that must be kept. With asynchronous replication, their loss is accepted. */
    boolean mayLackCommits() {
        return reason == Reason.FORCED || reason == Reason.OUTDATED || reason == Reason.RESTORED;
    }

    Promotion asOutdated() {
        return new Promotion(epoch, node, start, atMillis, Reason.OUTDATED, outageMillis, UNKNOWN);
    }

    Promotion withOutage(long millis) {
        return new Promotion(epoch, node, start, atMillis, reason, millis, lostCommits, noticed);
    }

    Promotion withLostCommits(long commits) {
        return new Promotion(epoch, node, start, atMillis, reason, outageMillis, commits, noticed);
    }

    Promotion noticedAt(long position) {
        return new Promotion(epoch, node, start, atMillis, reason, outageMillis, lostCommits, position);
    }
}
