package org.pgraft.consensus.bootstrap;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.pgraft.consensus.peer.MovedMembers;
import org.pgraft.consensus.peer.MovedMembers.Move;
import org.pgraft.consensus.peer.PeerClients;
import org.pgraft.consensus.peer.PeerMessage;
import org.pgraft.consensus.peer.PeerMessage.Answer;
import org.pgraft.consensus.peer.PeerMessage.Verdict;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.shared.os.CorruptFileException;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.HostPort;
import org.pgraft.shared.os.MoveFile;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Spreads the addresses of {@link MovedMembers}, and keeps them in the file {@code addresses}. This needs neither a
 * leader nor a majority. If no member has moved, it does nothing.
 *
 * <p>Threads: the scheduler sends; it and the threads of the peer port write the file, under the monitor.
 */
public final class AddressExchange {
    private static final Logger LOG = LoggerFactory.getLogger(AddressExchange.class);
    private static final long INTERVAL_MILLIS = 1000;
    private static final long CALL_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** After so many intervals, all members get the addresses again. One of them can have been replaced. */
    private static final int REPETITION = 60;

    private final UUID cluster;
    private final Path directory;
    private final IdentityFiles identity;
    private final PeerClients clients;
    private final MovedMembers moved;
    private final Supplier<Map<Integer, String>> members;
    private final ScheduledExecutorService scheduler;

    /** What the member at each address is known to have. */
    private final Map<String, Map<Integer, Move>> confirmed = new ConcurrentHashMap<>();

    private List<String> contacts = List.of();
    private Map<Integer, Move> saved = Map.of();
    private boolean sending;
    private long rounds;

    /**
     * @param directory the pgraft directory
     * @param members the members of the open Raft group with their addresses; empty before it is open
     * @param scheduler may block on the disk
     */
    public AddressExchange(
            UUID cluster,
            Path directory,
            IdentityFiles identity,
            PeerClients clients,
            Supplier<Map<Integer, String>> members,
            ScheduledExecutorService scheduler) {
        this.cluster = cluster;
        this.directory = directory;
        this.identity = identity;
        this.clients = clients;
        this.moved = clients.moved();
        this.members = members;
        this.scheduler = scheduler;
    }

    private Path file() {
        return directory.resolve("addresses");
    }

    /** Reads the known addresses, and the {@link MoveFile} of this node. Called before the first handshake. */
    public synchronized void start() throws IOException {
        if (Files.exists(file())) {
            try {
                moved.add(ByteBuffer.wrap(Files.readAllBytes(file())));
            } catch (PgraftException e) {
                throw new CorruptFileException(file(), e.getMessage());
            }
            saved = moved.all();
        }
        final Optional<MoveFile> own = MoveFile.read(directory);
        if (own.isPresent() && identity.identity().member()) {
            moved.add(Map.of(
                    identity.identity().nodeId(),
                    new Move(own.get().address(), own.get().millis())));
            contacts = own.get().contacts();
        }
        save();
    }

    /** Receives the entries of another member, and returns all known ones. */
    public Answer answer(ByteBuffer body) throws PgraftException {
        moved.add(body);
        saveOrWarn();
        return new Answer(Verdict.ANSWERED, MovedMembers.encode(moved.all()));
    }

    private void saveOrWarn() {
        try {
            save();
        } catch (IOException e) {
            LOG.warn("could not write the addresses of the members: {}", e.toString());
        }
    }

    private synchronized void save() throws IOException {
        final Map<Integer, Move> all = moved.all();
        if (all.isEmpty()) {
            return;
        }
        if (!sending) {
            sending = true;
            scheduler.scheduleWithFixedDelay(this::send, 0, INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
        }
        if (!all.equals(saved)) {
            final ByteBuffer encoded = MovedMembers.encode(all);
            final byte[] bytes = new byte[encoded.remaining()];
            encoded.get(bytes);
            DurableFile.replace(file(), bytes, DirectorySync.FSYNC);
            saved = all;
        }
        identity.moveMembers(moved::of);
    }

    private synchronized void send() {
        saveOrWarn();
        if (++rounds % REPETITION == 0) {
            confirmed.clear();
        }
        final int self = identity.identity().nodeId();
        final Map<Integer, Move> all = moved.all();
        final Map<Integer, String> others = new HashMap<>(identity.identity().members());
        others.putAll(members.get());
        others.remove(self);
        final Set<String> addresses = new HashSet<>(others.values());
        if (addresses.isEmpty() || !confirmed.keySet().containsAll(addresses)) {
            addresses.addAll(contacts);
        }
        addresses.removeIf(address -> all.equals(confirmed.get(address)));
        for (String address : addresses) {
            final PeerMessage message =
                    new PeerMessage(PeerMessage.Kind.ADDRESSES, cluster, self, MovedMembers.encode(all));
            clients.call(HostPort.parse(address), message.encode(), CALL_NANOS)
                    .thenAccept(bytes -> received(address, all, bytes));
        }
    }

    private void received(String address, Map<Integer, Move> sent, byte[] bytes) {
        try {
            final Answer answer = Answer.decode(bytes);
            if (answer.verdict() == Verdict.ANSWERED) {
                moved.add(answer.body());
                confirmed.put(address, sent);
            }
        } catch (PgraftException e) {
            LOG.warn("the member at {} sent malformed addresses", address);
        }
    }
}
