package org.pgraft.consensus.ratis.storage;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.server.protocol.TermIndex;
import org.pgraft.shared.os.CorruptFileException;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.DurableFile;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks and repairs the segment files of the log before Ratis opens it, and keeps their names durable afterwards.
 *
 * <p>Works around Ratis 3.3.1: it renames and creates segments without an fsync of the directory, and treats all
 * entries that it finds in a file as flushed. Observed in {@code PowerCutTest} and {@code DiskFailureTest}: Ratis
 * rejected a log in which the open segment had its old name again. Remove this class when Ratis syncs the directory
 * before it acknowledges entries, and syncs the open segment when it opens the log.
 *
 * <p>Names: Ratis appends to {@code log_inprogress_<start>}. When it starts a new segment, it renames the old one to
 * {@code log_<start>-<end>}. After a power failure, the old name may be back, or a new segment with acknowledged
 * entries may be missing. So this class syncs the directory before entries in a new segment count as flushed. It also
 * renames closed segments that have their old name again. Their content is complete, because a segment is synced before
 * it is closed.
 *
 * <p>Content: the log must be complete from the snapshot on. An incomplete write at the end of the open segment is cut
 * off. The rest is copied to a new file and synced, because it may never have reached the disk. After a failed fsync,
 * Linux discards the data, and the next fsync of the same file succeeds.
 *
 * <p>Threads: {@link #open} is called once, before Ratis opens the log. {@link #beforeFlush} runs on the log's writer
 * thread. {@link #close} is called at the end. There are no locks.
 */
public final class LogSegments {
    private static final Logger LOG = LoggerFactory.getLogger(LogSegments.class);
    private static final Pattern OPEN = Pattern.compile("log_inprogress_(\\d{1,18})");
    private static final Pattern CLOSED = Pattern.compile("log_(\\d{1,18})-(\\d{1,18})");

    /** Temporary name of a rewritten segment. */
    private static final String NEW_SEGMENT = "open_segment.new";

    private final DirectorySync sync;
    private Path directory;

    /** The segment to which Ratis appends, once its name is durable. */
    private OpenSegment current;

    public LogSegments(DirectorySync sync) {
        this.sync = sync;
    }

    /**
     * Repairs and checks the segments, and makes the open one durable.
     *
     * @param log directory of the segments
     * @param snapshot last index in the latest snapshot, -1 if there is none
     * @return position of the last entry; index -1 and term 0 if the log is empty
     * @throws CorruptFileException if a segment is corrupted or missing
     * @throws IOException if the log cannot be read or made durable; Ratis must not open it
     */
    public TermIndex open(Path log, long snapshot) throws IOException {
        directory = log;
        Files.deleteIfExists(log.resolve(NEW_SEGMENT));
        final NavigableMap<Long, Path> starts = starts();
        for (Map.Entry<Long, Path> segment : List.copyOf(starts.entrySet())) {
            final Long next = starts.higherKey(segment.getKey());
            if (next != null && isOpen(segment.getValue())) {
                final Path closed = log.resolve("log_" + segment.getKey() + "-" + (next - 1));
                LOG.warn("restoring the name of log segment {} after a power failure: {}", segment.getValue(), closed);
                Files.move(segment.getValue(), closed);
                starts.put(segment.getKey(), closed);
            }
        }
        removeInterruptedPurge(starts, snapshot);
        final TermIndex last = read(starts, snapshot);
        sync.sync(directory);
        return last;
    }

    private NavigableMap<Long, Path> starts() throws IOException {
        final NavigableMap<Long, Path> starts = new TreeMap<>();
        for (Path file : DurableFile.list(directory)) {
            Stream.of(OPEN, CLOSED)
                    .map(pattern -> pattern.matcher(file.getFileName().toString()))
                    .filter(Matcher::matches)
                    .forEach(name -> starts.put(Long.valueOf(name.group(1)), file));
        }
        return starts;
    }

    private static boolean isOpen(Path segment) {
        return OPEN.matcher(segment.getFileName().toString()).matches();
    }

    /** Ratis purges the last segment first. So an interrupted purge leaves the oldest segments, followed by a gap. */
    private static void removeInterruptedPurge(NavigableMap<Long, Path> starts, long snapshot) throws IOException {
        long needed = -1;
        for (Map.Entry<Long, Path> segment : starts.entrySet()) {
            final Map.Entry<Long, Path> before = starts.lowerEntry(segment.getKey());
            if (before != null && end(before.getValue()) + 1 < segment.getKey() && segment.getKey() <= snapshot + 1) {
                needed = segment.getKey();
            }
        }
        for (Path purged : List.copyOf(starts.headMap(needed).values())) {
            LOG.info("removing log segment {}: the snapshot at entry {} contains its entries", purged, snapshot);
            Files.delete(purged);
        }
        starts.headMap(needed).clear();
    }

    private static TermIndex read(NavigableMap<Long, Path> starts, long snapshot) throws IOException {
        TermIndex last = TermIndex.valueOf(0, -1);
        long next = starts.isEmpty() ? 0 : Math.min(starts.firstKey(), snapshot + 1);
        for (Map.Entry<Long, Path> segment : starts.entrySet()) {
            final Path file = segment.getValue();
            if (segment.getKey() != next) {
                throw new CorruptFileException("the log in \"" + file.getParent() + "\" has a gap: entry " + next
                        + " is missing before file \"" + file.getFileName() + "\"");
            }
            final SegmentScan scan = SegmentScan.of(file, segment.getKey(), end(file));
            if (isOpen(file)) {
                if (scan.trailingBytes() > 0) {
                    LOG.warn(
                            "the last write to log segment {} is incomplete: removing {} bytes after entry {}",
                            file,
                            scan.trailingBytes(),
                            scan.lastIndex());
                }
                rewrite(file, scan);
            } else if (scan.lastIndex() != end(file)) {
                throw new CorruptFileException(file, "there are no entries after " + (next + scan.entries() - 1));
            } else if (scan.trailingBytes() > 0) {
                // Ratis had removed entries of an earlier leader before it closed the segment, but without an fsync.
                LOG.warn(
                        "log segment {} has removed data after its last entry {}: removing {} bytes again",
                        file,
                        scan.lastIndex(),
                        scan.trailingBytes());
                rewrite(file, scan);
            }
            next += scan.entries();
            if (scan.entries() > 0) {
                last = TermIndex.valueOf(scan.lastTerm(), scan.lastIndex());
            }
        }
        return last;
    }

    /** Index of the last entry of a closed segment, from its name; the maximum for an open segment. */
    private static long end(Path segment) {
        final Matcher name = CLOSED.matcher(segment.getFileName().toString());
        return name.matches() ? Long.parseLong(name.group(2)) : Long.MAX_VALUE - 1;
    }

    private static void rewrite(Path segment, SegmentScan scan) throws IOException {
        final Path rewritten = segment.resolveSibling(NEW_SEGMENT);
        DurableFile.create(rewritten, scan.validBytes());
        Files.move(rewritten, segment, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    }

    /**
     * Makes the names of the segments durable, unless Ratis still appends to the same segment.
     *
     * @throws IOException if the names may not be durable; no entry may be acknowledged then
     */
    public void beforeFlush() throws IOException {
        if (current != null && current.isUnchanged()) {
            return;
        }
        close();
        final OpenSegment next = openSegment();
        try {
            sync.sync(directory);
        } catch (IOException e) {
            if (next != null) {
                next.close();
            }
            throw e;
        }
        current = next;
    }

    private OpenSegment openSegment() throws IOException {
        for (Path file : DurableFile.list(directory)) {
            if (isOpen(file)) {
                return OpenSegment.of(file);
            }
        }
        return null;
    }

    public void close() {
        if (current != null) {
            current.close();
            current = null;
        }
    }

    /**
     * The segment to which Ratis appends. Its name does not identify it, because Ratis may delete it and create another
     * one with the same name. So it is identified by its inode. The open channel keeps the file system from reusing the
     * inode number.
     */
    private record OpenSegment(Path path, Object inode, FileChannel channel) {
        static OpenSegment of(Path path) throws IOException {
            final FileChannel channel = FileChannel.open(path, StandardOpenOption.READ);
            try {
                return new OpenSegment(path, inode(path), channel);
            } catch (IOException e) {
                channel.close();
                throw e;
            }
        }

        private static Object inode(Path path) throws IOException {
            return Files.readAttributes(path, BasicFileAttributes.class).fileKey();
        }

        boolean isUnchanged() throws IOException {
            try {
                return inode.equals(inode(path));
            } catch (NoSuchFileException e) {
                return false;
            }
        }

        void close() {
            try {
                channel.close();
            } catch (IOException e) {
                LOG.warn("could not close {}: {}", path, e.toString());
            }
        }
    }
}
