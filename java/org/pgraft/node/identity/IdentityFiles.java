package org.pgraft.node.identity;

import java.io.IOException;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.zip.CRC32C;
import org.pgraft.node.runtime.DataDirectory;
import org.pgraft.node.runtime.DiskError;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.node.runtime.Errors;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.version.Version;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the {@link Identity} in two files that must agree: {@code identity} in pgraft's directory, and the marker
 * {@code pgraft.identity} in PGDATA. The marker reveals that pgraft's directory was lost.
 *
 * <p>The thread that starts the engine uses it first. Later, Ratis' apply thread records changes of the members, and
 * the threads of the peer port record handshakes. The monitor guards the identity, also while it is written.
 */
public final class IdentityFiles {
    private static final Logger LOG = LoggerFactory.getLogger(IdentityFiles.class);
    private static final String FILE = "identity";
    private static final String CHECKSUM = "checksum";
    private static final String MARKER = "pgraft.identity";

    private final Path directory;
    private final Path marker;
    private final DirectorySync sync;
    private Identity current;

    private IdentityFiles(Path directory, Path marker, DirectorySync sync, Identity current) {
        this.directory = directory;
        this.marker = marker;
        this.sync = sync;
        this.current = current;
    }

    /**
     * Checks that this node may use {@code directory}. {@code JoinVerifier} asks the other members.
     *
     * @throws EngineException if the directory is lost, belongs to another node or cluster, or cannot be read
     */
    public static IdentityFiles claim(Path directory, Path pgdata, String clusterId, int nodeId, DirectorySync sync)
            throws EngineException {
        final Path marker = pgdata.resolve(MARKER);
        try {
            final Optional<Identity> stored = read(directory.resolve(FILE));
            final Optional<Identity> marked = read(marker);
            final Identity identity;
            if (stored.isPresent()
                    && (isMember(marked, nodeId) || !mayChange(stored.get(), directory, clusterId, nodeId))) {
                identity = checked(stored.get(), marked, directory, marker, clusterId, nodeId);
            } else {
                refuseLostDirectory(marked, directory, marker, nodeId);
                identity = Identity.fresh(clusterId, nodeId);
            }
            final IdentityFiles files = new IdentityFiles(directory, marker, sync, identity);
            if (!stored.equals(Optional.of(identity))) {
                files.store(identity);
            }
            files.mark();
            return files;
        } catch (IOException e) {
            throw EngineException.ofLaterVersion(e)
                    .or(() -> DiskError.of(e, directory))
                    .orElseGet(() -> new EngineException(
                            "could not read or write the node's identity: " + e,
                            "Check the permissions of \"" + directory + "\" and \"" + pgdata + "\".",
                            e));
        }
    }

    /**
     * Whether the directory belongs to another node that was never a member and has no Raft group. Such a directory may
     * be reused, for example after a wrong setting was corrected.
     */
    private static boolean mayChange(Identity stored, Path directory, String clusterId, int nodeId) throws IOException {
        if (stored.member() || (stored.nodeId() == nodeId && stored.clusterId().equals(clusterId))) {
            return false;
        }
        return DurableFile.list(new DataDirectory(directory).raft()).isEmpty();
    }

    private static Identity checked(
            Identity stored, Optional<Identity> marked, Path directory, Path marker, String clusterId, int nodeId)
            throws EngineException {
        if (stored.nodeId() != nodeId) {
            throw new EngineException(
                    "directory \"" + directory + "\" belongs to node " + stored.nodeId() + ", but this server is node "
                            + nodeId,
                    "Set pgraft.data_dir to the directory of node " + nodeId
                            + ", or correct pgraft.name or pgraft.node_id.");
        }
        if (!stored.clusterId().equals(clusterId)) {
            throw new EngineException(
                    "directory \"" + directory + "\" belongs to cluster \"" + stored.clusterId()
                            + "\", but pgraft.cluster_id is \"" + clusterId + "\"",
                    "Correct pgraft.cluster_id, or set pgraft.data_dir to a new directory to join another cluster.");
        }
        if (isMember(marked, nodeId) && !marked.get().directory().equals(stored.directory())) {
            throw new EngineException(
                    "directory \"" + directory + "\" is not the one that this server used before",
                    "Restore the right directory. If this is the right one, delete \"" + marker + "\".");
        }
        return stored;
    }

    private static void refuseLostDirectory(Optional<Identity> marked, Path directory, Path marker, int nodeId)
            throws EngineException {
        // A marker of another node was copied with that node's PGDATA and does not apply to this node.
        if (isMember(marked, nodeId)) {
            throw new EngineException(
                    "directory \"" + directory + "\" of node " + nodeId
                            + " is lost: it has no identity file, but this server used it before",
                    "Restore the directory. If this server was created as a copy of node " + nodeId
                            + ", for example with pg_basebackup, delete \"" + marker
                            + "\" on this server, and set its own pgraft.node_id,"
                            + " pgraft.address and pgraft.port. "
                            + Errors.replaceLostDirectory(nodeId));
        }
    }

    private static boolean isMember(Optional<Identity> marked, int nodeId) {
        return marked.isPresent()
                && marked.get().nodeId() == nodeId
                && marked.get().member();
    }

    /** Checks that this version may change the files in {@code directory}. Changes nothing. */
    public static void requireKnownVersion(Path directory) throws IOException, EngineException {
        read(directory.resolve(FILE));
    }

    /** Deletes the identity of a node that was removed, so that {@link #claim} creates a new one. */
    public static void forget(Path directory, Path pgdata) throws IOException {
        Files.deleteIfExists(pgdata.resolve(MARKER));
        DurableFile.sync(pgdata);
        Files.deleteIfExists(directory.resolve(FILE));
        DurableFile.sync(directory);
    }

    public synchronized Identity identity() {
        return current;
    }

    /** Records the current run durably, before this node participates. */
    public synchronized void beginRun(long run) throws IOException {
        if (current.run() != run) {
            store(current.inRun(run));
        }
    }

    /**
     * Records durably that this node belongs to another generation. Its voters and removals are unknown then.
     *
     * @return false if the node is already leaving its generation
     */
    public synchronized boolean enter(long generation) throws IOException {
        if (current.generation().changing()) {
            return false;
        }
        store(current.withMembers(Map.of())
                .withRemoved(Map.of())
                .in(new ClusterGeneration(generation, current.generation().current(), true)));
        return true;
    }

    /** Records the version of the cluster durably, if it has risen. */
    public synchronized void raise(Version cluster) throws IOException {
        if (cluster.isAfter(current.version())) {
            store(current.in(cluster));
        }
    }

    /** Records durably that this node is the only voter of the generation that it enters. */
    public synchronized void rememberFounder(String address) throws IOException {
        store(current.withMembers(Map.of(current.nodeId(), address)));
    }

    /** Records durably that the files of this node belong to its generation. */
    public synchronized void entered() throws IOException {
        final ClusterGeneration generation = current.generation();
        store(current.in(new ClusterGeneration(generation.current(), generation.previous(), false)));
    }

    /** Records durably that this node is a member. */
    public void becomeMember() throws IOException {
        becomeMember(Optional.empty());
    }

    /**
     * Records durably that this node is a member.
     *
     * @param removed the directory of this node that was removed from the cluster; if empty, the recorded one stays
     */
    public synchronized void becomeMember(Optional<UUID> removed) throws IOException {
        final Identity next = current.asMember(removed);
        if (!next.equals(current)) {
            store(next);
        }
        mark();
    }

    /**
     * Records the current members, which the next start will contact. It also records their directories from the member
     * table, because a new or replaced member performs its handshake with the leader only. Otherwise an empty directory
     * in its place would not be detected while no member has opened its store.
     *
     * @param table returns a node's record in the replicated member table
     */
    public synchronized void rememberMembers(Map<Integer, String> members, IntFunction<Optional<KnownDirectory>> table)
            throws IOException {
        if (current.generation().changing()) {
            // These are the members of the generation that the node has left.
            return;
        }
        Identity next = current.withMembers(members);
        for (int id : members.keySet()) {
            final KnownDirectory recorded = current.peerDirectories().get(id);
            final Optional<KnownDirectory> registered = table.apply(id).filter(known -> !known.removed());
            if (id != current.nodeId()
                    && registered.isPresent()
                    && (recorded == null || !registered.get().directory().equals(recorded.directory()))) {
                next = next.withPeerDirectory(id, registered.get());
            }
        }
        if (!next.equals(current)) {
            store(next);
        }
    }

    /** Records the directories of removed nodes durably, because the member table is closed during a start. */
    public synchronized void rememberRemoved(Map<Integer, UUID> removed) throws IOException {
        final Map<Integer, UUID> all = new HashMap<>(current.removed());
        all.putAll(removed);
        if (!current.generation().changing() && !all.equals(current.removed())) {
            store(current.withRemoved(all));
        }
    }

    /** Replaces the recorded addresses of the members by the results of a function of node and address. */
    public synchronized void moveMembers(BiFunction<Integer, String, String> address) throws IOException {
        final Map<Integer, String> members = new HashMap<>(current.members());
        members.replaceAll(address);
        if (!members.equals(current.members())) {
            store(current.withMembers(members));
        }
    }

    /** The recorded directory of another node, if it forbids the one that the node presents now. */
    public synchronized Optional<KnownDirectory> objection(int node, PresentedDirectory shown) {
        return Optional.ofNullable(current.peerDirectories().get(node)).filter(before -> before.forbids(shown));
    }

    /**
     * Records the directory with which another node is about to participate. It is written durably before the response.
     * So this node detects a later start with another directory or an old copy.
     *
     * @param binding whether the existing record applies; false to replace it
     * @return the existing record if it forbids the presented directory; otherwise empty
     */
    public synchronized Optional<KnownDirectory> recordPeer(int node, PresentedDirectory shown, boolean binding)
            throws IOException {
        final Optional<KnownDirectory> objection = objection(node, shown);
        if (binding && objection.isPresent()) {
            return objection;
        }
        if (!shown.known().equals(current.peerDirectories().get(node))) {
            store(current.withPeerDirectory(node, shown.known()));
        }
        return Optional.empty();
    }

    /** If the write fails, the identity in memory stays unchanged, so that a repeated call tries again. */
    private void store(Identity next) throws IOException {
        write(directory.resolve(FILE), next);
        current = next;
    }

    private void mark() throws IOException {
        final Optional<Identity> marked;
        try {
            marked = read(marker);
        } catch (EngineException e) {
            throw new IOException(e.getMessage() + " " + e.hint(), e);
        }
        if (marked.isPresent()
                && marked.get().directory().equals(current.directory())
                && marked.get().member() == current.member()) {
            return;
        }
        if (marked.isPresent() && marked.get().nodeId() != current.nodeId()) {
            LOG.info(
                    "replacing the marker of node {}, which was copied with its data directory",
                    marked.get().nodeId());
        }
        write(marker, current);
    }

    private void write(Path file, Identity identity) throws IOException {
        final Properties properties = new Properties();
        properties.setProperty("version", identity.version().toString());
        properties.setProperty("cluster_id", identity.clusterId());
        properties.setProperty("node_id", Integer.toString(identity.nodeId()));
        properties.setProperty("directory_uuid", identity.directory().toString());
        identity.predecessor().ifPresent(removed -> properties.setProperty("predecessor_uuid", removed.toString()));
        properties.setProperty("run", Long.toString(identity.run()));
        properties.setProperty("member", Boolean.toString(identity.member()));
        properties.setProperty("members", line(identity.members(), address -> address));
        properties.setProperty(
                "introduced", line(identity.peerDirectories(), known -> known.directory() + "/" + known.run()));
        if (!identity.removed().isEmpty()) {
            properties.setProperty("removed", line(identity.removed(), UUID::toString));
        }
        if (!identity.generation().equals(ClusterGeneration.FIRST)) {
            properties.setProperty(
                    "generation", Long.toString(identity.generation().current()));
            properties.setProperty(
                    "previous_generation", Long.toString(identity.generation().previous()));
            properties.setProperty(
                    "changing_generation",
                    Boolean.toString(identity.generation().changing()));
        }
        properties.setProperty(CHECKSUM, checksum(properties));
        // Properties.store adds the date, for which the JVM would load the names of all time zones.
        final StringBuilder text =
                new StringBuilder("#Identity of a pgraft node. Never edit, copy or restore this file.\n");
        for (String key : new TreeSet<>(properties.stringPropertyNames())) {
            text.append(key)
                    .append('=')
                    .append(escape(properties.getProperty(key)))
                    .append('\n');
        }
        DurableFile.replace(file, text.toString().getBytes(StandardCharsets.UTF_8), sync);
    }

    /** Escapes a value for {@link Properties#load}. */
    private static String escape(String value) {
        return value.replaceAll("[\\\\=:]|^[ \t\f]", "\\\\$0")
                .replace("\n", "\\n")
                .replace("\r", "\\r");
    }

    private static Optional<Identity> read(Path file) throws IOException, EngineException {
        final Properties properties = new Properties();
        try {
            properties.load(new StringReader(Files.readString(file)));
        } catch (NoSuchFileException e) {
            return Optional.empty();
        } catch (IllegalArgumentException e) {
            throw corrupted(file, e);
        }
        try {
            // A later version can have another checksum.
            final Version version =
                    Version.parse(required(properties, "version")).requireKnown("file \"" + file + "\"");
            if (!required(properties, CHECKSUM).equals(checksum(properties))) {
                throw new IllegalArgumentException("invalid checksum");
            }
            return Optional.of(new Identity(
                    required(properties, "cluster_id"),
                    Integer.parseInt(required(properties, "node_id")),
                    UUID.fromString(required(properties, "directory_uuid")),
                    Optional.ofNullable(properties.getProperty("predecessor_uuid"))
                            .map(UUID::fromString),
                    Long.parseLong(required(properties, "run")),
                    Boolean.parseBoolean(required(properties, "member")),
                    byNode(properties.getProperty("members", ""), address -> address),
                    byNode(properties.getProperty("introduced", ""), IdentityFiles::peerDirectory),
                    byNode(properties.getProperty("removed", ""), UUID::fromString),
                    new ClusterGeneration(
                            Long.parseLong(properties.getProperty("generation", "0")),
                            Long.parseLong(properties.getProperty("previous_generation", "0")),
                            Boolean.parseBoolean(properties.getProperty("changing_generation"))),
                    version));
        } catch (IllegalArgumentException e) {
            throw corrupted(file, e);
        }
    }

    /** CRC-32C of all other properties. */
    private static String checksum(Properties properties) {
        final CRC32C checksum = new CRC32C();
        for (String name : new TreeSet<>(properties.stringPropertyNames())) {
            if (!name.equals(CHECKSUM)) {
                checksum.update((name + "=" + properties.getProperty(name) + "\n").getBytes(StandardCharsets.UTF_8));
            }
        }
        return Long.toHexString(checksum.getValue());
    }

    private static String required(Properties properties, String name) {
        final String value = properties.getProperty(name);
        if (value == null) {
            throw new IllegalArgumentException("\"" + name + "\" is missing");
        }
        return value;
    }

    private static <T> Map<Integer, T> byNode(String line, Function<String, T> parse) {
        final Map<Integer, T> values = new HashMap<>();
        for (String one : line.split(",")) {
            final int equals = one.indexOf('=');
            if (equals > 0) {
                values.put(Integer.parseInt(one.substring(0, equals)), parse.apply(one.substring(equals + 1)));
            }
        }
        return values;
    }

    private static KnownDirectory peerDirectory(String text) {
        final int slash = text.indexOf('/');
        final long run = Long.parseLong(text.substring(slash + 1));
        return new KnownDirectory(UUID.fromString(text.substring(0, Math.max(slash, 0))), run);
    }

    /** A value for each node as one line, in the order of the ids: {@code 1=host:port,2=host:port}. */
    private static <T> String line(Map<Integer, T> byNode, Function<T, String> format) {
        return byNode.keySet().stream()
                .sorted()
                .map(node -> node + "=" + format.apply(byNode.get(node)))
                .collect(Collectors.joining(","));
    }

    private static EngineException corrupted(Path file, Exception cause) {
        return new EngineException(
                "file \"" + file + "\" is corrupted: " + cause.getMessage(),
                "Restore the file. If that is not possible, remove the node from the cluster on another member, and"
                        + " add it again with an empty directory.",
                cause);
    }
}
