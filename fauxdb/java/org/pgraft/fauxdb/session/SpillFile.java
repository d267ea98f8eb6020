package org.pgraft.fauxdb.session;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.Iterator;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Code;

/** Documents in a temporary file that has no name, so that it disappears with the process. Not thread-safe. */
final class SpillFile implements AutoCloseable {
  private static final long MAX_TOTAL_BYTES = 1L << 30;
  private static final AtomicLong TOTAL_BYTES = new AtomicLong();

  private final FileChannel channel;
  private long bytes;
  private long documents;

  SpillFile() {
    try {
      channel = FileChannel.open(Files.createTempFile("fauxdb", ".bson"), StandardOpenOption.READ, StandardOpenOption.WRITE, StandardOpenOption.DELETE_ON_CLOSE);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  void add(byte[] document) {
    bytes += document.length;
    documents++;
    if (TOTAL_BYTES.addAndGet(document.length) > MAX_TOTAL_BYTES) {
      throw Code.QueryPlanKilled.error("cursor was killed because too many large cursors are open; close cursors, or raise max_postgres_connections");
    }
    try {
      for (ByteBuffer buffer = ByteBuffer.wrap(document); buffer.hasRemaining();) {
        channel.write(buffer);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  Iterator<byte[]> read() {
    long[] position = {0};
    return Stream.generate(() -> {
      byte[] document = read(position[0], read(position[0], 4).getInt(0)).array();
      position[0] += document.length;
      return document;
    }).limit(documents).iterator();
  }

  private ByteBuffer read(long position, int length) {
    ByteBuffer buffer = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
    try {
      while (buffer.hasRemaining()) {
        if (channel.read(buffer, position + buffer.position()) < 0) {
          throw new IOException("temporary file is truncated");
        }
      }
      return buffer;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    TOTAL_BYTES.addAndGet(-bytes);
    try {
      channel.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
