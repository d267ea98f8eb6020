package org.pgraft.fauxdb.migration;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.zip.GZIPInputStream;
import org.pgraft.fauxdb.bson.Bson;

/** Reads a file that mongodump has written. */
final class DumpFile implements AutoCloseable {
    private static final int END_OF_BLOCK = -1;

    private final Path path;
    private final InputStream input;

    DumpFile(OpenFiles files, Path path, boolean compressed) throws IOException {
        this.path = path;
        InputStream file = files.read(path);
        input = new BufferedInputStream(compressed ? new GZIPInputStream(file) : file);
    }

    boolean hasMore() throws IOException {
        input.mark(1);
        boolean more = input.read() >= 0;
        input.reset();
        return more;
    }

    String text() throws IOException {
        return new String(input.readNBytes(Bson.MAX_SIZE), StandardCharsets.UTF_8);
    }

    int integer() throws IOException {
        return ByteBuffer.wrap(fill(new byte[Integer.BYTES], 0))
                .order(ByteOrder.LITTLE_ENDIAN)
                .getInt();
    }

    byte[] document() throws IOException {
        return document(integer());
    }

    private byte[] document(int length) throws IOException {
        if (length < 5 || length > 2 * Bson.MAX_SIZE) {
            throw corrupted();
        }
        byte[] bytes = new byte[length];
        ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).putInt(length);
        return fill(bytes, Integer.BYTES);
    }

    /** Reads the remaining documents in a block of an archive. */
    void readBlock(Consumer<byte[]> reader) throws IOException {
        for (int length = integer(); length != END_OF_BLOCK; length = integer()) {
            reader.accept(document(length));
        }
    }

    private byte[] fill(byte[] bytes, int start) throws IOException {
        if (start + input.readNBytes(bytes, start, bytes.length - start) < bytes.length) {
            throw corrupted();
        }
        return bytes;
    }

    IOException corrupted() {
        return new IOException("file \"" + path + "\" is truncated, corrupted or not a dump");
    }

    @Override
    public void close() throws IOException {
        input.close();
    }
}
