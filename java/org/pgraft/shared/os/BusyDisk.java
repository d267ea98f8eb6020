package org.pgraft.shared.os;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Distinguishes a busy disk from one that hangs. On both, an fsync can take many seconds. A disk is busy if a process
 * of the server waits in a system call while the device completes many other writes. Another server would not help
 * then, because it would have the same work.
 *
 * <p>Linux has these statistics only for file systems on a block device. Others, such as NFS, never count as busy.
 *
 * <p>Thread-safe. Only the constructor blocks. A separate thread observes the disk, and only while somebody asks.
 */
public final class BusyDisk implements BooleanSupplier {
    /** Time counts so much less while the disk is busy. It still counts, because a device can lose one request. */
    private static final int PATIENCE = 40;

    /** Shorter waits are normal, and not worth a look at the disk. */
    private static final long NORMAL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private static final long OBSERVATION_MILLIS = 500;
    private static final long VALID_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** Each working disk completes one of these during an observation. A sector has 512 bytes. */
    private static final long WRITES_MIN = 25;

    private static final long SECTORS_MIN = 5000;

    /** Positions in the statistics of a device; see Documentation/block/stat.rst in Linux. */
    private static final int WRITES = 4;

    private static final int SECTORS = 6;

    /**
     * What the disk and the server do at one time.
     *
     * @param waits the processes that wait for a disk, each with the numbers of its system calls
     */
    record Sample(long writes, long sectors, Set<String> waits) {
        boolean isBusySince(Sample before) {
            return (writes - before.writes >= WRITES_MIN || sectors - before.sectors >= SECTORS_MIN)
                    && !Collections.disjoint(waits, before.waits);
        }
    }

    private final Optional<Path> statistics;
    private final AtomicBoolean observing = new AtomicBoolean();
    private volatile long busyUntil = System.nanoTime();

    /** @param directory a directory on the disk */
    public BusyDisk(Path directory) {
        statistics = device(directory).map(device -> Path.of("/sys/dev/block", device, "stat"));
    }

    /** The numbers of the device that contains a directory, such as {@code 8:1}; empty if there is no directory. */
    public static Optional<String> device(Path directory) {
        try {
            // See makedev(3).
            final long id = (Long) Files.getAttribute(directory, "unix:dev");
            return Optional.of(((id >> 8) & 0xFFF) + ":" + ((id & 0xFF) | ((id >> 12) & 0xFFF00)));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /**
     * Adds a time to a wait that has a limit.
     *
     * @param isBusy whether the disk is busy
     * @return the new length of the wait, as far as it counts
     */
    public static long count(long waitedNanos, long moreNanos, BooleanSupplier isBusy) {
        return waitedNanos + (waitedNanos > NORMAL_NANOS && isBusy.getAsBoolean() ? moreNanos / PATIENCE : moreNanos);
    }

    /** Whether the disk was busy a moment ago. That is known half a second after the first call. */
    @Override
    public boolean getAsBoolean() {
        if (statistics.isPresent() && observing.compareAndSet(false, true)) {
            final Thread thread = new Thread(this::observe, "pgraft-disk");
            thread.setDaemon(true);
            thread.start();
        }
        return System.nanoTime() - busyUntil < 0;
    }

    private void observe() {
        try {
            final Sample before = sample();
            Thread.sleep(OBSERVATION_MILLIS);
            if (sample().isBusySince(before)) {
                busyUntil = System.nanoTime() + VALID_NANOS;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            observing.set(false);
        }
    }

    private Sample sample() {
        final String[] numbers = read(statistics.orElseThrow()).strip().split(" +", -1);
        if (numbers.length <= SECTORS) {
            return new Sample(0, 0, Set.of());
        }
        final Set<String> waits = tasks().filter(
                        task -> read(task.resolve("stat")).contains(") D "))
                .map(task -> task
                        + read(task.resolve("io"))
                                .lines()
                                .filter(line -> line.startsWith("sysc"))
                                .collect(Collectors.joining()))
                .collect(Collectors.toSet());
        return new Sample(Long.parseLong(numbers[WRITES]), Long.parseLong(numbers[SECTORS]), waits);
    }

    /** The threads of this process, the postmaster, and its children. */
    private static Stream<Path> tasks() {
        return Stream.concat(
                Stream.ofNullable(new File("/proc/self/task").listFiles())
                        .flatMap(Stream::of)
                        .map(File::toPath),
                ProcessHandle.current().parent().stream()
                        .flatMap(postmaster -> Stream.concat(Stream.of(postmaster), postmaster.children()))
                        .map(process -> Path.of("/proc/" + process.pid())));
    }

    /** Empty if the process has ended, or if the file system has no device. */
    private static String read(Path file) {
        try {
            return Files.readString(file, StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            return "";
        }
    }
}
