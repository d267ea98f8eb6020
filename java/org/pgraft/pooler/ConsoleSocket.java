package org.pgraft.pooler;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Simple queries of PostgreSQL's protocol 3.0 on the Unix socket of a PgBouncer, which admits its own user without a
 * password. The JDBC driver cannot do this: since 42.7.6, it sends a command after each login that the console rejects.
 *
 * <p>Not thread-safe.
 */
final class ConsoleSocket implements Closeable {
    private static final int PROTOCOL = 3 << 16;
    private static final long TIMEOUT_MILLIS = 3000;
    private static final int HEADER_BYTES = 5;

    /** In the description of a column, the bytes after its name. */
    private static final int COLUMN_BYTES = 18;

    private final SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
    private final Selector selector = Selector.open();

    /** An error that PgBouncer has sent. The connection remains usable. */
    static final class Rejected extends IOException {
        private static final long serialVersionUID = 1;

        Rejected(String message) {
            super(message);
        }
    }

    ConsoleSocket(Path socket) throws IOException {
        try {
            channel.configureBlocking(false).register(selector, SelectionKey.OP_READ);
            channel.connect(UnixDomainSocketAddress.of(socket));
            final byte[] login = "user\0pgbouncer\0database\0pgbouncer\0\0".getBytes(UTF_8);
            channel.write(ByteBuffer.allocate(8 + login.length)
                    .putInt(8 + login.length)
                    .putInt(PROTOCOL)
                    .put(login)
                    .flip());
            receiveRows();
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    /** Runs a command, and returns its rows, with the values by the names of their columns. Null is an empty text. */
    List<Map<String, String>> query(String command) throws IOException {
        send(message('Q', command + "\0"));
        return receiveRows();
    }

    /** Runs two commands, between which PgBouncer serves no client. After an error, the connection must be closed. */
    void runTogether(String first, String second) throws IOException {
        send(message('Q', first + "\0"), message('Q', second + "\0"));
        receiveRows();
        receiveRows();
    }

    /**
     * Sends commands, and ends the connection. PgBouncer receives them together, so it serves no client between them.
     * Returns when it has read all, also if the last one has not completed. Errors of the commands are ignored.
     */
    void sendLast(String... commands) throws IOException {
        final ByteBuffer[] messages = new ByteBuffer[commands.length + 1];
        for (int i = 0; i < commands.length; i++) {
            messages[i] = message('Q', commands[i] + "\0");
        }
        messages[commands.length] = message('X', "");
        send(messages);
        try {
            while (true) {
                receive(1);
            }
        } catch (EOFException e) {
            // PgBouncer has closed the connection, as expected.
        }
    }

    /** All messages are so short that the kernel accepts them at once. */
    private void send(ByteBuffer... messages) throws IOException {
        channel.write(messages);
    }

    private static ByteBuffer message(char type, String text) {
        final byte[] body = text.getBytes(UTF_8);
        return ByteBuffer.allocate(HEADER_BYTES + body.length)
                .put((byte) type)
                .putInt(4 + body.length)
                .put(body)
                .flip();
    }

    private List<Map<String, String>> receiveRows() throws IOException {
        final List<String> columns = new ArrayList<>();
        final List<Map<String, String>> rows = new ArrayList<>();
        String error = null;
        byte type;
        do {
            final ByteBuffer header = receive(HEADER_BYTES);
            type = header.get();
            final ByteBuffer body = receive(header.getInt() - 4);
            switch (type) {
                case 'T' -> {
                    for (int left = body.getShort(); left > 0; left--) {
                        columns.add(text(body));
                        body.position(body.position() + COLUMN_BYTES);
                    }
                }
                case 'D' -> rows.add(row(body, columns));
                case 'E' -> error = errorText(body);
                default -> {}
            }
        } while (type != 'Z');
        if (error != null) {
            throw new Rejected(error);
        }
        return rows;
    }

    private static Map<String, String> row(ByteBuffer body, List<String> columns) {
        final Map<String, String> row = new HashMap<>();
        for (String column : columns.subList(0, body.getShort())) {
            final byte[] value = new byte[Math.max(0, body.getInt())];
            body.get(value);
            row.put(column, new String(value, UTF_8));
        }
        return row;
    }

    /** Each field of an error begins with a letter. */
    private static String errorText(ByteBuffer body) {
        while (body.get() != 'M') {
            text(body);
        }
        return text(body);
    }

    private static String text(ByteBuffer body) {
        final int begin = body.position();
        while (body.get() != 0) {
            // up to the terminating NUL
        }
        return new String(body.array(), body.arrayOffset() + begin, body.position() - 1 - begin, UTF_8);
    }

    private ByteBuffer receive(int length) throws IOException {
        final ByteBuffer bytes = ByteBuffer.allocate(length);
        while (bytes.hasRemaining()) {
            final int count = channel.read(bytes);
            if (count < 0) {
                throw new EOFException("the connection was closed");
            }
            if (count == 0 && selector.select(ready -> {}, TIMEOUT_MILLIS) == 0) {
                throw new IOException("no answer within " + TIMEOUT_MILLIS + " ms");
            }
        }
        return bytes.flip();
    }

    @Override
    public void close() throws IOException {
        try (channel) {
            selector.close();
        }
    }
}
