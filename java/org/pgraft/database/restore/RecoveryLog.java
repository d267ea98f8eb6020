package org.pgraft.database.restore;

import java.io.IOException;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.shared.postgres.WalEnd;

/** Reads from the log of a {@link RestoreServer} where it has ended, and why. Not thread-safe. */
final class RecoveryLog implements Consumer<String> {
    /** See {@code backup_recovery.c}. */
    private static final Pattern RECOVERED =
            Pattern.compile("LOG:  pgraft has recovered: (\\d+) (\\d+) (\\d+) (\\d+) (.*)");

    private static final Pattern RESTORED = Pattern.compile("LOG:  restored log file \"(\\p{XDigit}{24})\".*");

    /** PostgreSQL takes a record that it cannot read for the end of the WAL. */
    private static final Pattern UNREADABLE = Pattern.compile("LOG:  ((invalid|incorrect|unexpected|out-of-sequence"
            + "|record|contrecord|there is no contrecord|WAL file is from|could not read from) .*)");

    /**
     * Where a recovery has ended.
     *
     * @param nextTransaction the first transaction id that is not used
     * @param lastCommit its transaction and time; empty if there was none since the backup began
     * @param uncommittedDrop where the removal of a database or tablespace can have begun, if no transaction has ended
     *     since; otherwise 0
     * @param atTarget whether it has stopped at its target
     * @param lastFile the last WAL file that the archive has delivered; empty if there was none
     * @param unreadable why the next record could not be read; empty if its file is missing
     */
    record End(
            WalEnd wal,
            long nextTransaction,
            long uncommittedDrop,
            String lastCommit,
            boolean atTarget,
            String lastFile,
            String unreadable) {
        /** A clause for operators. */
        String describeLastCommit() {
            return lastCommit.isEmpty() ? "there is no commit after the backup" : "the last commit is " + lastCommit;
        }
    }

    private boolean atTarget;
    private String lastFile = "";
    private String unreadable = "";
    private End end;

    @Override
    public void accept(String line) {
        final Matcher recovered = RECOVERED.matcher(line);
        final Matcher restored = RESTORED.matcher(line);
        final Matcher error = UNREADABLE.matcher(line);
        if (recovered.matches()) {
            end = new End(
                    new WalEnd(Long.parseLong(recovered.group(1)), Long.parseLong(recovered.group(2))),
                    Long.parseLong(recovered.group(3)),
                    Long.parseLong(recovered.group(4)),
                    recovered.group(5),
                    atTarget,
                    lastFile,
                    unreadable);
        } else if (restored.matches()) {
            lastFile = restored.group(1);
        } else if (error.matches()) {
            unreadable = error.group(1);
        } else if (line.startsWith("LOG:  recovery stopping ")) {
            atTarget = true;
        }
    }

    End end() throws IOException {
        if (end == null) {
            throw new IOException("the recovery of the backup was stopped");
        }
        return end;
    }
}
