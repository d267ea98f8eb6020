package org.pgraft.raft.ratis.storage;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.MethodDescriptor;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.disk.CorruptFileException;
import org.pgraft.disk.DirectorySync;

/** A vote is only sent when it is durable. */
class DurableVotesTest {
  private final List<String> events = new ArrayList<>();
  private final List<String> failures = new ArrayList<>();
  private boolean diskFails;
  private final DurableVotes votes =
      new DurableVotes(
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
  void when_aVoteIsSent_then_theDirectoryIsSyncedFirst() {
    requestVote(DurableVotes.REQUEST_VOTE);
    assertEquals(List.of("fsync /current", "response", "close OK"), events);
  }

  @Test
  void when_theCandidateAsksForAPreVote_then_nothingIsSynced() {
    answer(RequestVoteRequestProto.newBuilder().setPreVote(true).build());
    assertEquals(List.of("response"), events);

    answer(RequestVoteRequestProto.getDefaultInstance());
    assertEquals(List.of("response", "fsync /current", "response"), events);
  }

  @SuppressWarnings("unchecked")
  private void answer(RequestVoteRequestProto request) {
    final ServerCall<Object, String> recorded =
        (ServerCall<Object, String>) (ServerCall<?, String>) new RecordedCall(DurableVotes.REQUEST_VOTE);
    votes.interceptCall(
            recorded,
            new Metadata(),
            (call, headers) ->
                new ServerCall.Listener<Object>() {
                  @Override
                  public void onMessage(Object message) {
                    call.sendMessage("granted");
                  }
                })
        .onMessage(request);
  }

  @Test
  void when_theDirectoryCannotBeSynced_then_noVoteIsSent() {
    diskFails = true;
    requestVote(DurableVotes.REQUEST_VOTE);
    assertEquals(List.of("close INTERNAL"), events);
    assertEquals(List.of("fsync failed"), failures, "the node must stop participating");
  }

  @Test
  void when_theCallIsNotAVoteRequest_then_nothingIsSynced() {
    requestVote("ratis.grpc.RaftServerProtocolService/appendEntries");
    assertEquals(List.of("response", "close OK"), events);
  }

  @Test
  void when_aCandidateWins_then_itsVoteForItselfIsSynced() throws IOException {
    votes.beforeActingAsLeader();
    assertEquals(List.of("fsync /current"), events);
  }

  @Test
  void when_theFileIsEmptyBeforeTheFirstVote_then_itsInitialContentIsRestored(
      @TempDir Path directory) throws IOException {
    final Path file = VoteFile.in(directory);
    Files.writeString(file, "term=0\nvotedFor=\n");
    votes.watch(directory);
    Files.write(file, new byte[0]);

    LastGoodCopy.restoreIfEmpty(file, DirectorySync.FSYNC);
    assertEquals(new VoteFile(file, 0, ""), VoteFile.read(directory));
  }

  @Test
  void when_theFileIsEmpty_then_noVoteIsSentAndTheLastOneIsRestored(@TempDir Path directory) throws IOException {
    final Path file = VoteFile.in(directory);
    votes.watch(directory);
    Files.writeString(file, "term=3\nvotedFor=2\n");
    requestVote(DurableVotes.REQUEST_VOTE);
    assertEquals("response", events.get(events.size() - 2));

    Files.write(file, new byte[0]);
    events.clear();
    requestVote(DurableVotes.REQUEST_VOTE);
    assertEquals(List.of("close INTERNAL"), events);

    LastGoodCopy.restoreIfEmpty(file, DirectorySync.FSYNC);
    assertEquals(new VoteFile(file, 3, "2"), VoteFile.read(directory));
  }

  @Test
  void when_theFileIsReplaced_then_theStoredTermIsReadAgain(@TempDir Path directory) throws IOException {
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
  void when_theFileIsNotReplaced_then_itIsReadOnce(@TempDir Path directory) throws IOException {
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

  private void requestVote(String method) {
    votes.interceptCall(
        new RecordedCall(method),
        new Metadata(),
        (call, headers) -> {
          call.sendMessage("granted");
          call.close(Status.OK, new Metadata());
          return new ServerCall.Listener<>() {};
        });
  }

  private final class RecordedCall extends ServerCall<String, String> {
    private final MethodDescriptor<String, String> method;

    RecordedCall(String name) {
      method =
          MethodDescriptor.<String, String>newBuilder()
              .setType(MethodDescriptor.MethodType.UNARY)
              .setFullMethodName(name)
              .setRequestMarshaller(new Text())
              .setResponseMarshaller(new Text())
              .build();
    }

    @Override
    public void request(int numMessages) {
      events.add("request");
    }

    @Override
    public void sendHeaders(Metadata headers) {
      events.add("headers");
    }

    @Override
    public void sendMessage(String message) {
      events.add("response");
    }

    @Override
    public void close(Status status, Metadata trailers) {
      events.add("close " + status.getCode());
    }

    @Override
    public boolean isCancelled() {
      return false;
    }

    @Override
    public MethodDescriptor<String, String> getMethodDescriptor() {
      return method;
    }
  }

  private static final class Text implements MethodDescriptor.Marshaller<String> {
    @Override
    public InputStream stream(String value) {
      return new ByteArrayInputStream(value.getBytes(java.nio.charset.StandardCharsets.UTF_8));
    }

    @Override
    public String parse(InputStream stream) {
      throw new UnsupportedOperationException("not used");
    }
  }
}
