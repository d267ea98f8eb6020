package org.pgraft.shared.os;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The file {@code moved} in the pgraft directory. With it, {@code pgraft move} tells the engine that its member has a
 * new address. A changed setting alone does not, because the machine can be a copy. Immutable.
 *
 * @param millis the time of the move, in milliseconds since 1970
 * @param address host and port of the new peer port
 * @param contacts the new peer ports of other members
 */
public record MoveFile(long millis, String address, List<String> contacts) {
    private static final String NAME = "moved";

    /** Returns the last move; empty if there was none. */
    public static Optional<MoveFile> read(Path directory) throws IOException {
        final Path file = directory.resolve(NAME);
        if (!Files.exists(file)) {
            return Optional.empty();
        }
        try {
            final List<String> lines = Files.readAllLines(file, StandardCharsets.UTF_8);
            lines.stream().skip(1).forEach(HostPort::parse);
            return Optional.of(
                    new MoveFile(Long.parseLong(lines.get(0)), lines.get(1), lines.subList(2, lines.size())));
        } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
            throw new CorruptFileException(file, e.toString());
        }
    }

    /** Replaces the file durably. */
    public void write(Path directory) throws IOException {
        final StringBuilder text =
                new StringBuilder().append(millis).append('\n').append(address).append('\n');
        contacts.forEach(contact -> text.append(contact).append('\n'));
        DurableFile.replace(directory.resolve(NAME), text.toString(), "rw-------");
    }
}
