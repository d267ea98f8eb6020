package org.pgraft.consensus.ratis.storage;

import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.regex.Pattern;
import org.pgraft.shared.os.CorruptFileException;
import org.pgraft.shared.os.DirectorySync;

/**
 * The file in which Ratis stores the term and the vote of a node (Raft paper, figure 2: currentTerm and votedFor). The
 * file has no checksum, so only some kinds of corruption are detected.
 *
 * @param term latest term that the node knows
 * @param votedFor id of the node for which it voted in that term, or empty
 */
public record VoteFile(Path file, long term, String votedFor) {
    private static final String NAME = "raft-meta";

    /** A file that ends too early. A complete one has four lines: two comments, the vote and the term. */
    private static final Pattern INCOMPLETE = Pattern.compile("(#.*\n){0,2}(#.*|(term|votedFor)=\\d*\n?)?");

    /** Path of the file. */
    public static Path in(Path directory) {
        return directory.resolve(NAME);
    }

    /**
     * Restores the last durable vote if Ratis has not finished the file. Ratis also installs the file after an error
     * between two lines, for example if the heap is full.
     */
    public static void restoreIfIncomplete(Path directory, DirectorySync sync) throws IOException {
        LastGoodCopy.restoreIf(in(directory), INCOMPLETE.asMatchPredicate(), sync);
    }

    /**
     * Reads the file.
     *
     * @param directory the directory that contains the file, next to the log
     * @throws CorruptFileException if the file contains no valid term and vote
     */
    public static VoteFile read(Path directory) throws IOException {
        final Path file = in(directory);
        final Properties found = new Properties();
        try {
            found.load(new StringReader(Files.readString(file)));
            final String votedFor = found.getProperty("votedFor");
            if (votedFor == null) {
                throw new CorruptFileException(file, "it contains no vote");
            }
            if (!votedFor.isEmpty()) {
                Integer.parseInt(votedFor);
            }
            return new VoteFile(file, Long.parseLong(found.getProperty("term", "")), votedFor);
        } catch (IllegalArgumentException e) {
            throw new CorruptFileException(file, "it contains no valid term and vote: " + e.getMessage());
        }
    }
}
