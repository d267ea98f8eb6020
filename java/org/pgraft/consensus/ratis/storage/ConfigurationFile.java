package org.pgraft.consensus.ratis.storage;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.pgraft.shared.os.CorruptFileException;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.os.HostPort;

/**
 * The file in which Ratis keeps the last configuration, in case the log entry has been purged. Stateless.
 *
 * <p>Works around Ratis 3.3.1: it renames the file without an fsync of the directory, and even after a failed write.
 * Observed in {@code PowerCutTest}, as a missing file after the first snapshot, and in {@code DiskFailureTest}, as an
 * empty one. Remove this class when Ratis writes the file durably.
 *
 * <p>The log may only be purged after {@link #makeDurable}.
 */
public final class ConfigurationFile {
    private ConfigurationFile() {}

    /**
     * Makes a configuration durable, and writes it first unless Ratis has done so. Synchronized, because a snapshot can
     * arrive while entries are applied.
     *
     * @param directory the directory that contains the file
     * @param entry the log entry of the configuration
     * @throws IOException if the configuration may not be durable; no snapshot may be taken then
     */
    public static synchronized void makeDurable(Path directory, LogEntryProto entry) throws IOException {
        final Path file = in(directory);
        if (!contains(file, entry)) {
            DurableFile.replace(file, entry.toByteArray(), DirectorySync.FSYNC);
        }
        if (!LastGoodCopy.save(file, DirectorySync.FSYNC)) {
            DirectorySync.FSYNC.sync(directory);
        }
    }

    private static boolean contains(Path file, LogEntryProto entry) throws IOException {
        try {
            final LogEntryProto found = LogEntryProto.parseFrom(Files.readAllBytes(file));
            return found.getTerm() == entry.getTerm()
                    && found.getIndex() == entry.getIndex()
                    && found.getConfigurationEntry().equals(entry.getConfigurationEntry());
        } catch (NoSuchFileException | InvalidProtocolBufferException e) {
            return false;
        }
    }

    /** The addresses (host:port) of the members by node id; empty if there is no file. */
    public static Map<Integer, String> members(Path directory) throws IOException {
        if (!Files.exists(in(directory))) {
            return Map.of();
        }
        return read(directory).getConfigurationEntry().getPeersList().stream()
                .collect(Collectors.toUnmodifiableMap(
                        peer -> Integer.parseInt(peer.getId().toStringUtf8()), RaftPeerProto::getAddress));
    }

    /**
     * The entry of the last configuration that was applied.
     *
     * @throws CorruptFileException if the file is corrupted or missing
     */
    public static LogEntryProto read(Path directory) throws IOException {
        require(directory, true);
        return LogEntryProto.parseFrom(Files.readAllBytes(in(directory)));
    }

    /** Path of the file. */
    public static Path in(Path directory) {
        return directory.resolve("raft-meta.conf");
    }

    /**
     * Checks that the configuration is readable.
     *
     * @param directory the directory that contains the file, next to the log
     * @param needed whether the log may lack the entry of the configuration, because a snapshot contains it
     * @throws CorruptFileException if the file is corrupted, or missing although it is needed
     */
    public static void require(Path directory, boolean needed) throws IOException {
        final Path file = in(directory);
        if (!Files.exists(file)) {
            if (needed) {
                throw new CorruptFileException(file, "the file is missing");
            }
            return;
        }
        final LogEntryProto entry;
        try {
            entry = LogEntryProto.parseFrom(Files.readAllBytes(file));
        } catch (InvalidProtocolBufferException e) {
            throw new CorruptFileException(file, e.getMessage());
        }
        if (entry.getConfigurationEntry().getPeersCount() == 0) {
            throw new CorruptFileException(file, "it contains no members");
        }
        for (RaftPeerProto peer : entry.getConfigurationEntry().getPeersList()) {
            try {
                Integer.parseInt(peer.getId().toStringUtf8());
                final InetSocketAddress address = HostPort.parse(peer.getAddress());
                new URI(null, null, address.getHostString(), address.getPort(), null, null, null);
            } catch (IllegalArgumentException | IndexOutOfBoundsException | URISyntaxException e) {
                throw new CorruptFileException(file, "it contains an invalid member: " + e.getMessage());
            }
        }
        requireCopy(file, entry);
    }

    /**
     * Compares the file with its copy, because it has no checksum. If both contain the same log entry, they must be
     * equal. Term 0 is not compared: it marks a configuration from a snapshot, and another one can have the same index.
     */
    private static void requireCopy(Path file, LogEntryProto entry) throws IOException {
        final LogEntryProto copy;
        try {
            copy = LogEntryProto.parseFrom(DurableFile.read(LastGoodCopy.of(file)));
        } catch (InvalidProtocolBufferException e) {
            // The copy is corrupted. The next change of the configuration replaces it.
            return;
        }
        if (copy.getTerm() > 0
                && copy.getTerm() == entry.getTerm()
                && copy.getIndex() == entry.getIndex()
                && !copy.getConfigurationEntry().equals(entry.getConfigurationEntry())) {
            throw new CorruptFileException(file, "it differs from \"" + LastGoodCopy.of(file) + "\"");
        }
    }
}
