package org.pgraft.shared.os;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;

/** The disk space that new files need, on each file system. */
public final class FreeSpace {
    /** A place on a file system, and the bytes needed there. */
    private record Need(Path place, long bytes) {}

    private final Map<Object, Need> needs = new HashMap<>();

    /** Adds new files in a directory, which may not exist yet. */
    public void add(Path directory, long bytes) throws IOException {
        Path place = directory;
        while (!Files.exists(place)) {
            place = place.getParent();
        }
        final Need need = new Need(place, bytes);
        needs.merge(
                Files.getAttribute(place, "unix:dev"),
                need,
                (sum, other) -> new Need(sum.place, sum.bytes + other.bytes));
    }

    /**
     * Fails if there is too little space.
     *
     * @param user what needs the space, for the message
     * @param reason why it is needed, for the message
     */
    public void require(String user, String reason) throws IOException {
        for (Need need : needs.values()) {
            final long free = Files.getFileStore(need.place).getUsableSpace();
            if (free < need.bytes) {
                throw new IOException(user + " needs " + megabytes(need.bytes) + " of free disk space in \""
                        + need.place + "\", but there are only " + megabytes(free) + ". " + reason);
            }
        }
    }

    private static String megabytes(long bytes) {
        return (bytes >> 20) + " MB";
    }
}
