package org.pgraft.fauxdb.wire;

import java.util.concurrent.atomic.AtomicLong;

/** Limits the bytes of large messages that are in memory at the same time. Small ones are bounded by max_connections. Thread-safe. */
final class Budget {
  static final int SMALL = 16 << 10;

  private final AtomicLong free;

  Budget(long bytes) {
    free = new AtomicLong(bytes);
  }

  boolean reserve(int bytes) {
    return bytes <= SMALL || free.getAndUpdate(left -> left >= bytes ? left - bytes : left) >= bytes;
  }

  void release(int bytes) {
    if (bytes > SMALL) {
      free.addAndGet(bytes);
    }
  }
}
