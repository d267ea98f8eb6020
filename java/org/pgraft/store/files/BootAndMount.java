package org.pgraft.store.files;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.node.runtime.BootId;

/**
 * Identifies the kernel and the mount that hold a directory. Pages that were written without fsync still exist only if
 * both are unchanged. Supported on Linux only; on other systems nothing matches, so unsynced data is never trusted.
 *
 * @param boot the kernel's boot id
 * @param mount the mount and the device
 */
record BootAndMount(String boot, String mount) {
    private static final Path MOUNTS = Path.of("/proc/self/mountinfo");
    private static final Pattern ESCAPED = Pattern.compile("\\\\([0-7]{3})");
    private static final String UNKNOWN = "";

    /** The current kernel and mount of a directory. */
    static BootAndMount of(Path directory) throws IOException {
        final Optional<String> boot = BootId.read();
        if (boot.isEmpty() || !Files.isReadable(MOUNTS)) {
            return new BootAndMount(UNKNOWN, UNKNOWN);
        }
        return new BootAndMount(
                boot.get(),
                mount(Files.readString(MOUNTS), directory.toRealPath()) + " "
                        + Files.getAttribute(directory, "unix:dev"));
    }

    /** Whether both are known and unchanged. */
    boolean matches(BootAndMount before) {
        return !boot.isEmpty() && equals(before);
    }

    /** The id, device and mount point of the mount that contains a path. See proc(5), mountinfo. */
    static String mount(String mounts, Path path) {
        String best = UNKNOWN;
        int depth = -1;
        for (String line : mounts.split("\n")) {
            final String[] fields = line.split(" ");
            if (fields.length > 4) {
                final Path point = Path.of(unescape(fields[4]));
                // The last mount on a mount point hides the earlier ones.
                if (path.startsWith(point) && point.getNameCount() >= depth) {
                    depth = point.getNameCount();
                    best = fields[0] + " " + fields[2] + " " + fields[4];
                }
            }
        }
        return best;
    }

    /** The kernel escapes blanks and backslashes as three octal digits. */
    private static String unescape(String field) {
        return ESCAPED.matcher(field)
                .replaceAll(found -> Matcher.quoteReplacement(Character.toString(Integer.parseInt(found.group(1), 8))));
    }
}
