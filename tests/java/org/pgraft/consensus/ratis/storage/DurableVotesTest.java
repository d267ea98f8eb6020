package org.pgraft.consensus.ratis.storage;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.pgraft.shared.os.CorruptFileException;
import org.pgraft.shared.os.DirectorySync;

/** A vote is only sent when it is durable. */
class DurableVotesTest {
    private final List<String> events = new ArrayList<>();
    private final List<String> failures = new ArrayList<>();
    private boolean diskFails;
    private final DurableVotes votes = new DurableVotes(
            directory -> {
                if (diskFails) {
                    throw new IOException("fsync failed");
                }
                events.add("fsync " + directory);
            },
            nanos -> {},
            failure -> failures.add(failure.getMessage()));

    @BeforeEach
    void watchDirectory() throws IOException {
        votes.watch(Path.of("/current"));
    }

    @Test
    void when_a_vote_is_sent_then_the_directory_is_synced_first() {
        requestVote();
        assertEquals(List.of("fsync /current", "response"), events);
    }

    @Test
    void when_the_candidate_asks_for_a_pre_vote_then_nothing_is_synced() {
        answer(RequestVoteRequestProto.newBuilder().setPreVote(true).build());
        assertEquals(List.of("response"), events);

        answer(RequestVoteRequestProto.getDefaultInstance());
        assertEquals(List.of("response", "fsync /current", "response"), events);
    }

    private void answer(RequestVoteRequestProto request) {
        try {
            votes.beforeResponse(request);
            events.add("response");
        } catch (IOException e) {
            events.add("error");
        }
    }

    @Test
    void when_the_directory_cannot_be_synced_then_no_vote_is_sent() {
        diskFails = true;
        requestVote();
        assertEquals(List.of("error"), events);
        assertEquals(List.of("fsync failed"), failures, "the node must stop participating");
    }

    @Test
    void when_a_candidate_wins_then_its_vote_for_itself_is_synced() throws IOException {
        votes.beforeActingAsLeader();
        assertEquals(List.of("fsync /current"), events);
    }

    @Test
    void when_the_file_is_empty_before_the_first_vote_then_its_initial_content_is_restored(@TempDir Path directory)
            throws IOException {
        final Path file = VoteFile.in(directory);
        Files.writeString(file, "term=0\nvotedFor=\n");
        votes.watch(directory);
        Files.write(file, new byte[0]);

        VoteFile.restoreIfIncomplete(directory, DirectorySync.FSYNC);
        assertEquals(new VoteFile(file, 0, ""), VoteFile.read(directory));
    }

    @Test
    void when_the_file_is_empty_then_no_vote_is_sent_and_the_last_one_is_restored(@TempDir Path directory)
            throws IOException {
        final Path file = VoteFile.in(directory);
        votes.watch(directory);
        Files.writeString(file, "term=3\nvotedFor=2\n");
        requestVote();
        assertEquals("response", events.getLast());

        Files.write(file, new byte[0]);
        events.clear();
        requestVote();
        assertEquals(List.of("error"), events);

        VoteFile.restoreIfIncomplete(directory, DirectorySync.FSYNC);
        assertEquals(new VoteFile(file, 3, "2"), VoteFile.read(directory));
    }

    @ParameterizedTest
    @ValueSource(strings = {"#", "#\n", "#\n#date\n", "#\n#date\nvotedFor=1", "#\n#date\nterm=4\n"})
    void when_ratis_has_written_a_part_of_the_file_then_the_last_vote_is_restored(String part, @TempDir Path directory)
            throws IOException {
        final Path file = Files.writeString(VoteFile.in(directory), "term=3\nvotedFor=2\n");
        votes.watch(directory);
        replace(file, part);

        VoteFile.restoreIfIncomplete(directory, DirectorySync.FSYNC);
        assertEquals(new VoteFile(file, 3, "2"), VoteFile.read(directory));
    }

    @ParameterizedTest
    @ValueSource(strings = {"#\n#date\nvotedFor=\nterm=4\n", "#\n#date\nvotedFor=1\nterm=4", "#\nvotedFor=1\ntxrm=4\n"})
    void when_the_file_is_complete_or_corrupted_then_it_stays(String content, @TempDir Path directory)
            throws IOException {
        final Path file = Files.writeString(VoteFile.in(directory), "term=3\nvotedFor=2\n");
        votes.watch(directory);
        replace(file, content);

        VoteFile.restoreIfIncomplete(directory, DirectorySync.FSYNC);
        assertEquals(content, Files.readString(file));
    }

    @Test
    void when_the_file_is_replaced_then_the_stored_term_is_read_again(@TempDir Path directory) throws IOException {
        votes.watch(directory);
        final Path file = VoteFile.in(directory);
        for (int term = 1; term < 3; term++) {
            replace(file, "term=" + term + "\nvotedFor=\n");
            assertEquals(term, votes.storedTerm());
        }
        replace(file, "");
        assertThrows(CorruptFileException.class, votes::storedTerm);
    }

    /** Here the content changes and the time does not, which never happens with Ratis. */
    @Test
    void when_the_file_is_not_replaced_then_it_is_read_once(@TempDir Path directory) throws IOException {
        votes.watch(directory);
        for (int term = 1; term < 3; term++) {
            final Path file = Files.writeString(VoteFile.in(directory), "term=" + term + "\nvotedFor=\n");
            Files.setLastModifiedTime(file, FileTime.fromMillis(0));
            assertEquals(1, votes.storedTerm());
        }
    }

    /** Like Ratis. */
    private static void replace(Path file, String content) throws IOException {
        final Path next = Files.writeString(file.resolveSibling("next"), content);
        Files.move(next, file, StandardCopyOption.REPLACE_EXISTING);
    }

    private void requestVote() {
        answer(RequestVoteRequestProto.getDefaultInstance());
    }
}
