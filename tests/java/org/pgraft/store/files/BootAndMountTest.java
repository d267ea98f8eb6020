package org.pgraft.store.files;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Detection of the kernel and the mount, and the mark file. */
final class BootAndMountTest {
    private static final String MOUNTS = """
        21 1 8:1 / / rw,relatime - ext4 /dev/sda1 rw
        30 21 8:17 / /data rw - xfs /dev/sdb1 rw
        31 30 8:33 / /data/my\\040disk rw - xfs /dev/sdc1 rw
        40 30 8:17 / /data/twice rw - xfs /dev/sdb1 rw
        41 40 0:50 / /data/twice rw - tmpfs tmpfs rw
        """;

    @TempDir
    Path directory;

    @Test
    void when_mounts_are_nested_then_the_innermost_is_used() {
        assertEquals("21 8:1 /", mountOf("/home/me"));
        assertEquals("30 8:17 /data", mountOf("/data/pg"));
        assertEquals("30 8:17 /data", mountOf("/data"));
        assertEquals("21 8:1 /", mountOf("/database"), "not below /data");
    }

    @Test
    void when_a_mount_point_contains_a_blank_then_it_is_found() {
        assertEquals("31 8:33 /data/my\\040disk", mountOf("/data/my disk/pg"));
    }

    @Test
    void when_two_mounts_have_the_same_mount_point_then_the_last_is_used() {
        assertEquals("41 0:50 /data/twice", mountOf("/data/twice/pg"));
    }

    @Test
    void when_kernel_and_mount_are_unchanged_then_the_machine_matches() throws Exception {
        final BootAndMount now = BootAndMount.of(directory);

        assertFalse(now.boot().isEmpty(), "this test needs Linux");
        assertTrue(BootAndMount.of(directory).matches(now));
        assertFalse(now.matches(new BootAndMount("another boot", now.mount())));
        assertFalse(now.matches(new BootAndMount(now.boot(), "another mount")));
    }

    @Test
    void when_kernel_and_mount_are_unknown_then_nothing_matches() {
        assertFalse(new BootAndMount("", "").matches(new BootAndMount("", "")));
    }

    @Test
    void when_a_mark_is_written_then_it_can_be_read() throws Exception {
        final StoreMark mark = new StoreMark(
                12, StoreMark.Condition.CLEAN, new BootAndMount("boot", "31 8:33 /my\\040disk 2049"), 4096, 77);
        mark.write(directory);
        assertEquals(Optional.of(mark), StoreMark.read(directory));

        final StoreMark next =
                new StoreMark(13, StoreMark.Condition.OPEN, BootAndMount.of(directory), 0, StoreMark.NO_CHECKSUM);
        next.write(directory);
        assertEquals(Optional.of(next), StoreMark.read(directory));
        assertNotEquals(mark, next);
    }

    @Test
    void when_the_mark_is_missing_or_invalid_then_it_is_ignored() throws Exception {
        assertEquals(Optional.empty(), StoreMark.read(directory));
        Files.writeString(directory.resolve("mark"), "generation=x\ncondition=open\nbytes=0\n");
        assertEquals(Optional.empty(), StoreMark.read(directory));
        Files.writeString(directory.resolve("mark"), "");
        assertEquals(Optional.empty(), StoreMark.read(directory));
        Files.writeString(directory.resolve("mark"), "generation=1\\u00zz\n");
        assertEquals(Optional.empty(), StoreMark.read(directory), "Properties would throw");
    }

    private static String mountOf(String path) {
        return BootAndMount.mount(MOUNTS, Path.of(path));
    }
}
