package org.pgraft.consensus.ratis.transport;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.util.TimeDuration;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.consensus.peer.PeerPort;
import org.pgraft.consensus.peer.TestPort;
import org.pgraft.consensus.ratis.CommitNotifier;
import org.pgraft.consensus.ratis.LeaderContact;
import org.pgraft.consensus.ratis.PgraftRpcType;
import org.pgraft.consensus.ratis.RatisPeers;
import org.pgraft.consensus.ratis.RatisProperties;
import org.pgraft.node.protocol.Limits;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.runtime.EngineThreads;
import org.pgraft.node.tls.Credentials;

/** A Ratis server with the transport of pgraft. Its state machine keeps the texts that were appended. */
final class RaftMember implements AutoCloseable {
    /** On a busy machine, the leader stays the same. */
    private static final long ELECTION_TIMEOUT_MILLIS = 10_000;

    /** The first node is the first leader. */
    private static final long FIRST_ELECTION_MILLIS = 500;

    private final ClientId client = ClientId.randomId();
    private final List<String> applied = new CopyOnWriteArrayList<>();
    private final Set<SocketAddress> identified = ConcurrentHashMap.newKeySet();
    private final AtomicLong shortHeartbeats = new AtomicLong();
    private final AtomicLong callIds = new AtomicLong();
    private final ScheduledExecutorService scheduler = EngineThreads.single("test");
    private final LogTransport transport;
    private final PeerClients clients;
    private final PeerPort peerPort;
    private final RaftServer server;
    private final RaftGroup group;

    /** @param port port to listen on. The address in the group may be another one, which forwards connections. */
    RaftMember(int node, RaftGroup group, Path directory, int port, Credentials credentials) throws IOException {
        this.group = group;
        this.transport = new LogTransport(
                credentials.clientContext(),
                Limits.MESSAGE_BYTES_MAX,
                System::nanoTime,
                (peer, term, connected, sent) -> {});
        final RaftProperties properties = RatisProperties.of(directory, ELECTION_TIMEOUT_MILLIS, 1000);
        if (node == 1) {
            final TimeDuration timeout = TimeDuration.valueOf(FIRST_ELECTION_MILLIS, TimeUnit.MILLISECONDS);
            RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(properties, timeout);
            RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(properties, timeout);
        }
        clients = new PeerClients(credentials.clientContext());
        final Parameters parameters = PgraftRpcType.parameters(new CommitNotifier(scheduler), transport, clients, port);
        server = RaftServer.newBuilder()
                .setServerId(RatisPeers.id(node))
                .setGroup(group)
                .setStateMachine(new Texts())
                .setOption(RaftStorage.StartupOption.RECOVER)
                .setProperties(properties)
                .setParameters(parameters)
                .build();
        server.start();
        peerPort = TestPort.open(port, credentials, this::vote).port();
        peerPort.receiveLog(accepted ->
                transport.accept(accepted, (message, from) -> identify(from), this::recordContact, this::currentTerm));
    }

    private boolean recordContact(RaftServer.Division member, RaftPeerId sender, long term) {
        shortHeartbeats.incrementAndGet();
        return LeaderContact.record(member, sender, term);
    }

    private boolean identify(SocketAddress from) {
        identified.add(from);
        peerPort.identified(from);
        return true;
    }

    private CompletableFuture<byte[]> vote(byte[] request, long timeoutNanos) {
        try {
            final byte[] vote = server.requestVote(RequestVoteRequestProto.parseFrom(
                            PeerMessage.decode(request).body()))
                    .toByteArray();
            return CompletableFuture.completedFuture(new Answer(Verdict.ANSWERED, ByteBuffer.wrap(vote)).encode());
        } catch (IOException | PgraftException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private long currentTerm(long receivedNanos) {
        try {
            return server.getDivision(group.getGroupId()).getInfo().getCurrentTerm();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    boolean isLeader() throws IOException {
        return server.getDivision(group.getGroupId()).getInfo().isLeaderReady();
    }

    /**
     * Appends an entry, if this server is the leader. Unlike the server, its group keeps the order of several requests.
     */
    CompletableFuture<RaftClientReply> append(String text) throws IOException {
        return ((RaftClientAsynchronousProtocol) server.getDivision(group.getGroupId()))
                .submitClientRequestAsync(RaftClientRequest.newBuilder()
                        .setClientId(client)
                        .setServerId(server.getId())
                        .setGroupId(group.getGroupId())
                        .setCallId(callIds.incrementAndGet())
                        .setMessage(Message.valueOf(text))
                        .setType(RaftClientRequest.writeRequestType())
                        .build());
    }

    LogTransport transport() {
        return transport;
    }

    RaftServer.Division division() throws IOException {
        return server.getDivision(group.getGroupId());
    }

    /** The number of those that have arrived. */
    long shortHeartbeats() {
        return shortHeartbeats.get();
    }

    List<String> applied() {
        return List.copyOf(applied);
    }

    /** The number of connections on which messages of other members have arrived. */
    int connections() {
        return identified.size();
    }

    @Override
    public void close() throws IOException {
        server.close();
        peerPort.close();
        clients.close();
        transport.close();
        scheduler.shutdownNow();
    }

    private final class Texts extends BaseStateMachine {
        @Override
        public CompletableFuture<Message> applyTransaction(TransactionContext entry) {
            updateLastAppliedTermIndex(
                    entry.getLogEntry().getTerm(), entry.getLogEntry().getIndex());
            applied.add(
                    entry.getLogEntry().getStateMachineLogEntry().getLogData().toString(StandardCharsets.UTF_8));
            return CompletableFuture.completedFuture(Message.EMPTY);
        }
    }
}
