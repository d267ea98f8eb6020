package org.pgraft.shared.os;

import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.UUID;

/**
 * A request of {@code pgraft recover} or {@code pgraft failover} to the engine of its machine. It is a file, because
 * the server may accept no session. Only the user of the server can access its folder in the pgraft directory.
 *
 * <p>The name of the file shows how far the request is: {@code ID.sent}, {@code ID.taken}, {@code ID.answered}. The
 * tool holds a lock on the file while it waits. So the engine takes no request of a command that has ended. Nothing is
 * durable. Immutable.
 */
public record RecoveryRequest(Path folder, String id) {
    /** An order to recover must not wait longer than this for slow members. Each survivor copies its store. */
    public static final Duration LIMIT = Duration.ofMinutes(10);

    private static final String SENT = ".sent";
    private static final String TAKEN = ".taken";
    private static final String ANSWERED = ".answered";
    private static final String DRAFT = ".new";

    /**
     * What the operator orders.
     *
     * @param server the next primary. For a recovery, an empty name changes nothing
     * @param failover whether it is a failover, and not a recovery. Only a failover has the other options
     */
    public record Order(String server, boolean failover, boolean acceptDataLoss, boolean force) {
        private String encode() {
            return failover + " " + acceptDataLoss + " " + force + " " + server;
        }

        private static Order decode(String text) throws IOException {
            final String[] words = text.split(" ", 4);
            if (words.length < 4) {
                throw new IOException("the request is malformed");
            }
            return new Order(words[3], words[0].equals("true"), words[1].equals("true"), words[2].equals("true"));
        }
    }

    /** The folder for requests. */
    public static Path folderIn(Path pgraftDirectory) {
        return pgraftDirectory.resolve("requests");
    }

    private Path file(String state) {
        return folder.resolve(id + state);
    }

    /* ---------- the tool ---------- */

    /** A request that is not sent yet. */
    public static RecoveryRequest create(Path folder) {
        return new RecoveryRequest(folder, UUID.randomUUID().toString());
    }

    /** Sends the request. It is valid until the caller closes the result. */
    public FileChannel send(Order order) throws IOException {
        final FileChannel out = FileChannel.open(file(DRAFT), StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
        try {
            out.lock();
            DurableFile.writeAll(out, ByteBuffer.wrap(order.encode().getBytes(StandardCharsets.UTF_8)));
            Files.move(file(DRAFT), file(SENT), StandardCopyOption.ATOMIC_MOVE);
            return out;
        } catch (IOException e) {
            out.close();
            throw e;
        }
    }

    /** Whether the engine has not taken the request yet. */
    public boolean isSent() {
        return Files.exists(file(SENT));
    }

    /** Returns false if the engine has taken the request. */
    public boolean withdraw() throws IOException {
        return Files.deleteIfExists(file(SENT));
    }

    /** Whether the engine works on the request. */
    public boolean isTaken() {
        return Files.exists(file(TAKEN));
    }

    /**
     * Removes the response, and returns it; empty if there is none. It has either the fields {@code sqlstate},
     * {@code message}, {@code detail} and {@code hint}, or {@code rows} and the values, such as {@code 0.name}.
     */
    public Optional<Properties> response() throws IOException {
        final Properties response = new Properties();
        try {
            response.load(new StringReader(Files.readString(file(ANSWERED))));
        } catch (NoSuchFileException e) {
            return Optional.empty();
        }
        Files.deleteIfExists(file(ANSWERED));
        return Optional.of(response);
    }

    /* ---------- the engine ---------- */

    /** The requests that wait. */
    public static List<RecoveryRequest> sent(Path folder) throws IOException {
        return DurableFile.list(folder).stream()
                .map(file -> file.getFileName().toString())
                .filter(name -> name.endsWith(SENT))
                .map(name -> new RecoveryRequest(folder, name.substring(0, name.length() - SENT.length())))
                .toList();
    }

    /** Deletes what an earlier engine has left. So a command that still waits notices the restart. */
    public static void forgetTaken(Path folder) throws IOException {
        for (Path file : DurableFile.list(folder)) {
            if (file.toString().endsWith(TAKEN) || file.toString().endsWith(ANSWERED)) {
                Files.deleteIfExists(file);
            }
        }
    }

    /** Empty if the command no longer waits. */
    public Optional<Order> take() throws IOException {
        try (FileChannel in = FileChannel.open(file(SENT), StandardOpenOption.READ)) {
            if (in.tryLock(0, Long.MAX_VALUE, true) != null) {
                withdraw();
                return Optional.empty();
            }
            Files.move(file(SENT), file(TAKEN), StandardCopyOption.ATOMIC_MOVE);
        } catch (NoSuchFileException withdrawn) {
            return Optional.empty();
        }
        return Optional.of(Order.decode(Files.readString(file(TAKEN))));
    }

    /** Ends the request, also if the response cannot be written. See {@link #response}. */
    public void answer(Properties response) throws IOException {
        try {
            final StringWriter text = new StringWriter();
            response.store(text, null);
            Files.writeString(file(DRAFT), text.toString());
            Files.move(file(DRAFT), file(ANSWERED), StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(file(TAKEN));
        }
    }
}
