package org.pgraft.database.prewarm;

import com.sun.jna.Pointer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.pgraft.node.proto.PrewarmProtos.BuffersProto;
import org.pgraft.node.proto.PrewarmProtos.FileBlocksProto;

/**
 * The blocks in the shared buffers of this server. It reads PostgreSQL's buffer descriptors without locks, so it delays
 * no session. If a descriptor changes meanwhile, a standby loads a wrong block, which is harmless.
 *
 * <p>Immutable; any thread.
 *
 * @param descriptors address of the first descriptor
 * @param count number of buffers
 * @param segmentBlocks maximum number of blocks in a file
 * @param tablespaceDirectory the name of the directory of this release in each tablespace
 */
public record BufferPool(
        long descriptors,
        int descriptorBytes,
        int count,
        int blockBytes,
        int segmentBlocks,
        String tablespaceDirectory) {
    /** For an engine without a server. */
    public static final BufferPool NONE = new BufferPool(0, 0, 0, 1, 1, "");

    /** A response is small enough not to delay other messages: usually 3 bytes for each buffer. */
    private static final int BUFFERS_PER_RESPONSE = 8192;

    /** A sample of this size notices a change of one buffer in a thousand. */
    private static final int SAMPLES = 1024;

    // The fields of BufferTag in PostgreSQL's storage/buf_internals.h
    private static final int TABLESPACE = 0;
    private static final int DATABASE = 1;
    private static final int RELATION = 2;
    private static final int FORK = 3;
    private static final int BLOCK = 4;

    private static final int DEFAULT_TABLESPACE = 1663;
    private static final int GLOBAL_TABLESPACE = 1664;
    private static final List<String> FORKS = List.of("", "_fsm", "_vm");

    private record Segment(int tablespace, int database, int relation, int fork, int number) {
        FileBlocksProto.Builder toProto() {
            return FileBlocksProto.newBuilder()
                    .setTablespace(tablespace)
                    .setDatabase(database)
                    .setRelation(relation)
                    .setFork(fork)
                    .setSegment(number);
        }
    }

    private int[] tag(int buffer) {
        return new Pointer(descriptors).getIntArray((long) buffer * descriptorBytes, BLOCK + 1);
    }

    private Stream<int[]> sample() {
        return IntStream.range(0, count == 0 ? 0 : SAMPLES).mapToObj(i -> tag((int) ((long) i * count / SAMPLES)));
    }

    /** A number that changes when the buffers contain other blocks. */
    int fingerprint() {
        return Arrays.hashCode(sample().mapToInt(Arrays::hashCode).toArray());
    }

    long bytes() {
        return (long) count * blockBytes;
    }

    /** About how much the buffers contain. */
    long usedBytes() {
        return sample().filter(tag -> tag[RELATION] != 0).count() * bytes() / SAMPLES;
    }

    /** The blocks in some buffers. Any number is safe as the first one. */
    BuffersProto blocks(int first) {
        final int end = (int) Math.min(count, (long) first + BUFFERS_PER_RESPONSE);
        final Map<Segment, FileBlocksProto.Builder> files = new HashMap<>();
        for (int buffer = Math.max(0, first); buffer < end; buffer++) {
            final int[] tag = tag(buffer);
            if (tag[RELATION] != 0) {
                final int number = Integer.divideUnsigned(tag[BLOCK], segmentBlocks);
                files.computeIfAbsent(
                                new Segment(tag[TABLESPACE], tag[DATABASE], tag[RELATION], tag[FORK], number),
                                Segment::toProto)
                        .addBlocks(Integer.remainderUnsigned(tag[BLOCK], segmentBlocks));
            }
        }
        final BuffersProto.Builder response = BuffersProto.newBuilder();
        files.values().forEach(response::addFiles);
        return (end < count ? response.setNext(end) : response).build();
    }

    /** The path in the data directory, as in "Database File Layout" in the manual; empty for other forks. */
    Optional<String> path(FileBlocksProto file) {
        if (file.getFork() < 0 || file.getFork() >= FORKS.size()) {
            return Optional.empty();
        }
        final String database = Integer.toUnsignedString(file.getDatabase());
        final String directory = switch (file.getTablespace()) {
            case GLOBAL_TABLESPACE -> "global";
            case DEFAULT_TABLESPACE -> "base/" + database;
            default ->
                String.join(
                        "/",
                        "pg_tblspc",
                        Integer.toUnsignedString(file.getTablespace()),
                        tablespaceDirectory,
                        database);
        };
        return Optional.of(directory + "/" + Integer.toUnsignedString(file.getRelation()) + FORKS.get(file.getFork())
                + (file.getSegment() == 0 ? "" : "." + file.getSegment()));
    }
}
